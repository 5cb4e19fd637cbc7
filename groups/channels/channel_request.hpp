// channel_request: what a channel_sender asks its host to do. Independent of how it is carried out.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "groups/group_placement.hpp"
#include "raft/bytes.hpp"

namespace troupe::groups {

/// Report its result with channel_sender::completed(), exactly once, and within `timeout`.
struct channel_request {
  static constexpr std::chrono::milliseconds timeout{4'000};

  enum class kind : std::uint8_t {
    query,     ///< `query`, served from the committed state of the sender's own replica
    command,   ///< `commands`, for the sender's own group, and only in the sender's term
    delivery,  ///< `commands`, for the leader of the group `to`
    barrier,   ///< succeeds once the receiver_finder knows all that the directory had decided
  };

  kind what = kind::query;
  raft::bytes query{};  ///< an encoded codec::channel_query
  /// Encoded channel commands, for consecutive log indexes. The result is that of the last.
  std::vector<raft::bytes> commands{};
  std::string to{};  ///< a message_receiver::address
  std::uint64_t id = 0;
};

/// Like group_placement::find_receiver(), but none also for a group that takes no messages.
using receiver_finder = std::function<std::optional<message_receiver>(const std::string& name)>;

}  // namespace troupe::groups
