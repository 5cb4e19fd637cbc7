// local_backend: where every request to a group enters a node. submit() checks it, and offers it to
// the group's replica or hands it to the forwarder. The other functions only fill in a request.
// Safe from every thread. routed_request.hpp has the limits.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>

#include "groups/requests/routed_request.hpp"
#include "groups/requests/timed_backend.hpp"

namespace troupe::groups {

struct request_origin {
  request_source source = request_source::program;
  trace_ptr trace{};
  /// Of a client: empty unless it has signed in with a name.
  const std::string* user = nullptr;
  /// If set, the request reaches its replica only with gathered_requests::hand_over().
  gathered_requests* together = nullptr;
  std::uint64_t connection = 0;  ///< see wait_request
  wait_ptr wait{};               ///< set if the sender has entered it in the wait_table itself
};

class local_backend : public timed_backend {
 public:
  local_backend(std::shared_ptr<const node_facts> facts, std::shared_ptr<local_groups> groups,
                std::function<clock::time_point()> now = clock::now);

  /// Call it before the first request. Without it, what a local replica does not take fails.
  void route_to_shards(const node_parts& node);
  [[nodiscard]] const std::shared_ptr<wait_table>& waits() const { return node_->waits; }
  /// From now on every request is told that the node is stopping.
  void stop() { node_->is_stopping = true; }
  [[nodiscard]] bool is_stopping() const { return node_->is_stopping; }

  void submit(codec::request&& request, request_origin origin, completion done) const;

  void propose(const std::string& group, raft::bytes command, const propose_options& options,
               completion done) override;
  void query(const std::string& group, raft::bytes request, const query_options& options,
             completion done) override;
  /// For the query of a `wait` that the caller has added to waits(). `done` must finish that.
  void query(const std::string& group, raft::bytes request, const query_options& options,
             wait_ptr wait, completion done) const;
  /// See groups/channels/channel_calls.hpp. Only the timeout and the term of `options` count.
  void propose_to_channels(const std::string& group, std::span<const raft::bytes> commands,
                           const propose_options& options, completion done) const;
  /// For a codec::channel_query. It does not wait for query_options::after.
  void query_channels(const std::string& group, raft::bytes request, const query_options& options,
                      completion done) const;
  /// With `from` a peer, it fails unless this node leads.
  void transfer(const std::string& group, const std::string& peer,
                std::chrono::milliseconds timeout, completion done,
                request_source from = request_source::program);
  /// Answered once the new configuration is committed.
  void change(const std::string& group, const codec::membership_request& wanted,
              std::chrono::milliseconds timeout, completion done);
  /// See groups/replicas/control.hpp.
  void control(const std::string& group, const codec::control& wanted, completion done);
  /// A linearizable read that asks no processor. Success shows that the group has a leader with a
  /// quorum, and response::index covers every command that was acknowledged before the call.
  void barrier(const std::string& group, std::chrono::milliseconds timeout, completion done);

 private:
  const std::shared_ptr<request_context> node_;
  std::function<clock::time_point()> now_;  ///< what deadlines are counted from
};

/// Like group::query() with query_options::after, for a client of this `account`. Returns a
/// function that ends the wait, which may be empty.
[[nodiscard]] std::function<void()> wait_for_index(const group& of, const std::string& account,
                                                   raft::bytes request,
                                                   const query_options& options, completion done);

}  // namespace troupe::groups
