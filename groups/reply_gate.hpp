// reply_gate: an additional base class for a request_gate (request_gate.hpp) that may complete a
// command later than the entry that holds it. Independent of what it waits for.
#pragma once

#include <chrono>
#include <string_view>

#include "troupe/group.hpp"

namespace troupe::groups {

class reply_gate {
 public:
  virtual ~reply_gate() = default;

  [[nodiscard]] virtual bool may_hold_reply(const raft::bytes& command) const = 0;
  /// The leader is about to append such a command. Returns the completion to call instead of
  /// `done`, which the gate must call by the deadline. Thread-safe.
  [[nodiscard]] virtual completion hold_reply(std::chrono::steady_clock::time_point deadline,
                                              completion done) = 0;
  /// Whether held replies wait for such a request. They keep their places among the group's pending
  /// requests, so it may exceed that limit by as much again.
  [[nodiscard]] virtual bool releases_replies(std::string_view request) const = 0;
};

}  // namespace troupe::groups
