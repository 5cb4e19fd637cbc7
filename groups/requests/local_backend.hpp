// local_backend: requests from inside a node: straight to the group's actor on this node, which
// forwards what only the leader can do; to the forwarder if this node does not serve the group, or
// while its replica restarts. Safe from every thread. gathered_requests is the same for requests
// that came together, on one thread; their senders repeat them after a restart.
//
//   bound   for requests that go to the forwarder: node_facts.requests_max requests of
//           request_bytes_max in total, and half as many queries that may wait; more are overloaded
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "groups/requests/timed_backend.hpp"
#include "groups/requests/waiting_queries.hpp"
#include "groups/tables/local_groups.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// The part that serves local_backend::barrier() for other nodes. The payload is the group's name.
inline constexpr std::string_view barrier_question = "#barrier";

class local_backend : public timed_backend {
 public:
  local_backend(std::shared_ptr<const node_facts> facts, std::shared_ptr<local_groups> groups,
                std::function<clock::time_point()> now = clock::now)
      : facts_(std::move(facts)), groups_(std::move(groups)), now_(std::move(now)) {}

  void propose(const std::string& group, raft::bytes command, const propose_options& options,
               completion done) override;
  void query(const std::string& group, raft::bytes request, const query_options& options,
             completion done) override;

  /// Call it before the first request. Without it, only the groups on this node are known.
  void route_to_shards(const node_parts& node);
  /// A graceful shutdown has begun: queries no longer wait for an index.
  void drain() { waiting_->drain(); }
  /// From now on every request is told that the node is stopping.
  void stop();

  /// As propose(), for a request that another node may have forwarded: then it goes no further.
  void propose(const std::string& group, raft::bytes command, const propose_options& options,
               bool may_forward, completion done);
  void transfer(const std::string& group, const std::string& peer,
                std::chrono::milliseconds timeout, bool may_forward, completion done);
  /// Answered once the new configuration is committed.
  void change(const std::string& group, codec::membership_request wanted,
              std::chrono::milliseconds timeout, bool may_forward, completion done);
  /// See groups/replicas/control.hpp.
  void control(const std::string& group, const codec::control& wanted, completion done);
  /// A linearizable read that asks no processor. Success shows that the group has a leader with a
  /// quorum, and response::index covers every command that was acknowledged before the call.
  void barrier(const std::string& group, std::chrono::milliseconds timeout, bool may_forward,
               completion done);
  /// For a request of a node that cannot reach the leader. Handle it as a forwarded one: if that
  /// ends with not_leader, `done` now sends it to the leader. False without route_to_shards().
  bool relay(const codec::request& r, completion& done) const;

 private:
  friend class gathered_requests;
  struct routing;
  struct shard_request;

  /// Whether a request goes to the forwarder. Those that admit() rejects anyway do not.
  [[nodiscard]] bool is_routed(const group_entry_ptr& entry, group_entry::service needs,
                               std::size_t bytes) const;
  /// A request that may not be forwarded stays with any replica on this node. If there is none,
  /// `done` gets a hint and the result is true.
  bool redirects(const group_entry_ptr& entry, const std::string& group, completion& done);
  /// For clients and other nodes, which follow hints themselves: fails with not_leader and the
  /// address of a node that holds the shard. So a command is screened where its shard is.
  void redirect(const std::string& group, completion done);
  [[nodiscard]] std::shared_ptr<shard_request> routed(const std::string& group, codec::request sent,
                                                      group_entry::service needs,
                                                      clock::time_point deadline);
  [[nodiscard]] std::shared_ptr<shard_request> routed(const std::string& group, raft::bytes command,
                                                      const propose_options& options,
                                                      clock::time_point now);
  [[nodiscard]] std::shared_ptr<shard_request> routed(const std::string& group, raft::bytes request,
                                                      const query_options& options,
                                                      clock::time_point now);
  template <class Make>
  auto or_routed(const group_entry_ptr& entry, group_entry::service needs, Make make,
                 completion done);
  /// Hands a transfer or a change to the replica, as the message that `make` returns for a promise.
  template <class Make>
  void administer(const std::string& group, const group_entry_ptr& entry, codec::request sent,
                  clock::time_point deadline, bool may_forward, Make make, completion done);

  /// The message for a query that admit() has let in. Nullopt: `done` has got an error.
  template <class Done>
  std::optional<query_request> question(const group_entry_ptr& entry, const std::string& group,
                                        raft::bytes request, const query_options& options,
                                        Done done, clock::time_point now);
  /// The group, with room for this request; else `done` was told why not.
  bool admit(const group_entry_ptr& entry, const std::string& group, std::string_view request,
             const completion& done) const;

  std::shared_ptr<const node_facts> facts_;
  std::shared_ptr<local_groups> groups_;
  std::function<clock::time_point()> now_;  ///< what deadlines are counted from
  std::shared_ptr<routing> routing_;        ///< null without route_to_shards()
  std::atomic<bool> is_stopping_{false};
  const std::shared_ptr<waiting_queries> waiting_ = std::make_shared<waiting_queries>();
};

/// Each group is told of all its requests in one message: a message costs more than the request.
class gathered_requests {
 public:
  /// `client` is as actors::reply_sink::client(), and outlives this object.
  explicit gathered_requests(local_backend& backend, const std::string* client = nullptr);

  void propose(const std::string& group, raft::bytes command, const propose_options& options,
               bool may_forward, completion done);
  void query(const std::string& group, raft::bytes request, const query_options& options,
             completion done);
  /// What was gathered goes to its groups.
  void hand_over();

 private:
  struct part {
    group_entry_ptr to;
    request_batch requests;
  };

  part* admit(const std::string& group, std::string_view request, bool is_command,
              completion& done);

  bool readmit(const part& to, request_gate::screened screened, raft::bytes& request,
               const completion& done);

  local_backend& backend_;
  const std::string* client_;
  clock::time_point now_;
  std::map<raft::group_id, part> parts_;
  part* newest_ = nullptr;
};

}  // namespace troupe::groups
