// shard_router: handles the requests that no replica on this node can serve. It finds the shard in
// the local directory, sends the request to the nodes that hold it, follows their hints and
// remembers who responded. Repeats only what surely did not happen. Independent of what requests
// mean. Thread-safe and non-blocking; only an unknown name needs a directory quorum.
//
//   bound   node_facts.requests_max requests of request_bytes_max in total; more are overloaded.
//           Queries that may wait get half of these places, and an eighth for any one node.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>
#include <vector>

#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// Whether a request that `needs` this much stays on this node. `entry` may be null.
inline bool is_served(const group_entry_ptr& entry, group_entry::service needs) {
  return entry && (!entry->is_shard() || (entry->serves() >= needs && entry->takes_part()));
}

constexpr group_entry::service service_for(consistency wanted) {
  return wanted == consistency::local ? group_entry::service::local_reads
                                      : group_entry::service::all;
}

struct routed_request {
  std::string group;
  codec::request request;  ///< for another node; an empty `group` stands for the one above
  clock::time_point deadline;
  group_entry::service needs = group_entry::service::all;
  /// Takes the request back if this node starts to serve the shard.
  std::function<void(std::chrono::milliseconds timeout, completion)> serve_here;
  trace_ptr trace{};
};

/// Create it with std::make_shared.
class shard_router : public std::enable_shared_from_this<shard_router> {
 public:
  /// `node` has a directory and an app table. `owner` identifies the pauses (pauses.hpp).
  shard_router(const node_parts& node, const group_backend* owner);

  /// For requests of this program.
  void forward(routed_request routed, completion done);
  /// For requests of clients and other nodes, which follow hints themselves: fails with not_leader
  /// and the address of a node that holds the shard. So a command is screened where its shard is.
  void redirect(const std::string& group, completion done);
  /// None unless the local directory has such a group.
  [[nodiscard]] raft::group_id id_of(const std::string& group) const;
  /// Pending requests end with shutting_down instead of their next attempt.
  void stop() { is_stopped_ = true; }

 private:
  struct pending;
  using pending_ptr = std::shared_ptr<pending>;

  [[nodiscard]] bool may_wait(const routed_request& routed) const;
  void attempt(const pending_ptr& p);
  [[nodiscard]] bool check_name(const pending_ptr& p);
  void look_again(const pending_ptr& p);
  [[nodiscard]] raft::node_id next_node(const std::string& group);
  void send(const pending_ptr& p, raft::node_id to);
  void answered(const pending_ptr& p, raft::node_id from, result outcome);
  void retry_later(const pending_ptr& p, const std::string& why);

  [[nodiscard]] raft::node_id remembered(const std::string& group) const;
  void remember(const std::string& group, raft::node_id node);
  void forget(const std::string& group, raft::node_id node);
  /// False if too many queries wait on that node.
  [[nodiscard]] bool begin_wait(raft::node_id node);
  void end_wait(raft::node_id node);

  const std::shared_ptr<const node_facts> facts_;
  const std::shared_ptr<const local_groups> groups_;
  const std::shared_ptr<const actors::peer_links> links_;
  const std::shared_ptr<cluster_directory> cluster_;
  const std::shared_ptr<const app_table> apps_;
  const group_backend* const owner_;

  std::atomic<bool> is_stopped_{false};
  std::atomic<std::uint32_t> waiting_{0};
  std::atomic<std::uint64_t> waiting_bytes_{0};
  mutable std::mutex guard_;
  struct known_shard {
    raft::node_id leader;  ///< or a follower that has served a query; none after a failure
    std::size_t turn = 0;  ///< rises with each node that is chosen
  };
  std::unordered_map<std::string, known_shard> shards_;  ///< only names of shards that existed
  std::map<raft::node_id, std::uint32_t> waits_;
};

}  // namespace troupe::groups
