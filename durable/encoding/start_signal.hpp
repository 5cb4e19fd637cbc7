// start_signal: the further calls that start a run. "start.SIGNAL" also signals it, from level 5.
// "start-again" and "start-again.SIGNAL" also replace a run that has ended, from level 6, and
// return whether a run has begun. No handler can have these names, so they need no place in a
// schema, and an earlier release rejects them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "durable/encoding/schema.hpp"

namespace troupe::durable {

inline constexpr std::string_view start_again_name = "start-again";

/// The message of a start with a signal. Both values are encoded.
struct start_signal {
  raft::bytes input{};
  raft::bytes signal{};
  TROUPE_NAMED_FIELDS(start_signal, "troupe_start_signal", "input", input, "signal", signal)
};

std::string start_signal_name(std::string_view signal);
/// Empty if this is the name of any other call.
std::string_view signal_after_start(std::string_view name);
/// For "start" or "start.SIGNAL": the name of the same call if it may reuse the run's key.
std::string with_key_reuse(std::string_view name);
bool is_start_again(std::string_view name);
/// The handler whose message has this name. From level 7, a handler may send "start-again".
constexpr std::string_view handler_behind(std::string_view name) {
  return name == start_again_name ? "start" : name;
}
/// Whether it is any of these calls.
bool is_extended_start(std::string_view name);

struct call_part {
  std::string name;
  std::string message;
};

/// The handlers behind a call: the start and any signal, or else the call itself. The messages are
/// unchecked.
std::vector<call_part> parts_of_call(std::string_view name, std::string_view message);

/// The signal among these parts, with an empty name if there is none.
inline call_part signal_in(const std::vector<call_part>& parts) {
  return parts.size() > 1 ? parts.back() : call_part{};
}

/// Error: invalid_argument, unless the type is a workflow with this signal.
raft::expected<const schema_handler*, error> find_signal(const schema& active,
                                                         std::string_view type,
                                                         std::string_view name);

/// Like find_public_handler(), but also for these calls. It returns the handler of their last part.
raft::expected<const schema_handler*, error> find_called_handler(const schema& active,
                                                                 std::string_view type,
                                                                 std::string_view name);

}  // namespace troupe::durable
