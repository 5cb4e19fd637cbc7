// node_calls: requests between the backup, restore and rescue code of different nodes, whose
// handlers may block. Independent of what they ask. See docs/internals/backup.md.
//
// Thread-safe. Bound: 64 requests, running or waiting; beyond it a request fails with overloaded.
//
// The request's field `ask` names the operation. On the wire: do not change.
//
//   #views    applied, pin, pin_as_it_is, first_parts, part, channels, keep, drop; from level 8
//             uses_channels and channel_pages. `applied` with `stored` lists the node's `fixed`
//             groups, and those that are `unknown` to its directory; 0.6.0 lists none
//   #restore  busy, check, begin, take, commit, progress; from level 8 restored and current.
//             `check` and `begin` have the backup's `origin` unless data may be replaced
//   #rescue   directory, replicas, groups. 0.6.0 does not name the directory's `lost` nodes
//   #reshard  describe (app, shards), which returns has_app, allows, usable_bytes, read_bytes and
//             sizes; rows (id, number, bytes, prefix_bytes, then a key prefix and the first key),
//             which returns has_more, then keys and values as msgpack `bin`
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "actors/blocking_work.hpp"
#include "backup/awaited.hpp"
#include "raft/types.hpp"
#include "troupe/group.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

class neighbours;

/// A request or its reply. On the wire: the fields as JSON, a line feed, and the bytes.
struct call_message {
  nlohmann::json fields = nlohmann::json::object();
  std::string bytes{};
};
using call_result = raft::expected<call_message, error>;

class pending_call {
 public:
  /// Call it once. The message of an error names the node.
  call_result wait();

 private:
  friend class node_calls;
  raft::node_id node_;
  std::chrono::milliseconds timeout_{};
  awaited<result> reply_;
};

class node_calls {
 public:
  static constexpr std::chrono::seconds default_timeout{10};

  /// An exception, as for a missing field, rejects the request.
  using handler = std::function<call_result(const call_message&)>;

  /// `part` starts with '#'.
  node_calls(node& running, std::string part, handler answer);
  ~node_calls() { stop(); }
  node_calls(const node_calls&) = delete;
  node_calls& operator=(const node_calls&) = delete;

  /// `to` may be this node.
  [[nodiscard]] pending_call start(raft::node_id to, const call_message& request,
                                   std::chrono::milliseconds timeout = default_timeout) const;
  /// Asks all of reached() at once, and blocks until each has replied or timed out.
  [[nodiscard]] std::map<raft::node_id, call_result> call_all(
      const call_message& request, std::chrono::milliseconds timeout = default_timeout) const;
  [[nodiscard]] raft::node_id self() const { return self_; }
  /// This node and those that it is connected to, sorted.
  [[nodiscard]] std::vector<raft::node_id> reached() const;
  /// Waits for the running handlers, and rejects later requests.
  void stop();

 private:
  raft::node_id self_;
  std::shared_ptr<neighbours> peers_;
  std::string part_;
  std::shared_ptr<actors::blocking_work> work_ = std::make_shared<actors::blocking_work>(2, 64);
};

/// Like node_calls::call_all(), but never blocks. `done` is called once, on any thread, with the
/// replies of the nodes that have responded. The timeout does not apply to this node.
void call_connected(node& running, const std::string& part, const call_message& request,
                    std::chrono::milliseconds timeout,
                    std::function<void(std::map<raft::node_id, call_message>)> done);

nlohmann::json json_of(const std::vector<raft::node_id>& nodes);
/// Sorted and without duplicates. Throws unless `list` is an array of numbers.
std::vector<raft::node_id> nodes_in(const nlohmann::json& list);

}  // namespace troupe::groups
