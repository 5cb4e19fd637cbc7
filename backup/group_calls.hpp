// group_calls: sends a request to each of many groups, so that one group's trouble does not stop
// the others. Independent of what the requests mean. Blocks.
//
// Bound: groups_per_batch requests are in flight.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "raft/bytes.hpp"
#include "troupe/group.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

enum class request_kind : std::uint8_t {
  query,
  command,
  channel,  ///< an encoded codec::channel_command
};

struct group_request {
  std::string group;  ///< a name, or an exact name
  raft::bytes data;
};

/// Returns the results in the order of the requests, which must be safe to repeat. Once all have
/// been sent, it repeats those whose error may pass, for up to `patience`.
std::vector<result> call_each(node& on, request_kind kind,
                              const std::vector<group_request>& requests,
                              std::chrono::milliseconds patience,
                              const std::function<bool()>& is_stopped);

}  // namespace troupe::groups
