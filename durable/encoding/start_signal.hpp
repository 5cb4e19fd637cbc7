// start_signal: the call that starts a run if needed and signals it. Its name is "start.SIGNAL",
// which no handler can have, so it needs no place in a schema. From level 5.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "durable/encoding/schema.hpp"

namespace troupe::durable {

/// Its message. Both values are encoded.
struct start_signal {
  raft::bytes input{};
  raft::bytes signal{};
  TROUPE_NAMED_FIELDS(start_signal, "troupe_start_signal", "input", input, "signal", signal)
};

std::string start_signal_name(std::string_view signal);
/// Empty if this is the name of any other call.
std::string_view signal_after_start(std::string_view name);

struct call_part {
  std::string name;
  std::string message;
};

/// The start and the signal, or else the call itself. The messages are unchecked.
std::vector<call_part> parts_of_call(std::string_view name, std::string_view message);

/// Error: invalid_argument, unless the type is a workflow with this signal.
raft::expected<const schema_handler*, error> find_signal(const schema& active,
                                                         std::string_view type,
                                                         std::string_view name);

}  // namespace troupe::durable
