// text_form: how people type the commands and queries of a group, and how its answers are shown to
// them: what troupectl and the console need to call a processor. Knows nothing of HTTP.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "raft/expected.hpp"

namespace troupe {

/// Its functions run on the threads that serve sockets, on several at a time: they must not block.
/// One that is empty leaves the bytes as they are, which suits a processor that speaks text.
struct text_form {
  /// The bytes for the processor, or what is wrong with the text.
  using typed = raft::expected<std::string, std::string>;

  std::string help{};  ///< what can be typed
  /// A query, as it is typed, whose answer the console shows as the state of the group.
  std::optional<std::string> state_query{};
  std::function<typed(std::string_view text)> read_command{};
  std::function<typed(std::string_view text)> read_query{};
  std::function<std::string(std::string_view answer)> show_command_answer{};
  std::function<std::string(std::string_view answer)> show_query_answer{};
};

}  // namespace troupe
