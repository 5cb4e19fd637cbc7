// routed_request: the one record of a request on this node, from local_backend::submit() until it
// is completed. It is either on offer to the local replica, or with the forwarder. Independent of
// which of them it goes to next (route_rules.hpp), and of what it means.
//
//   bound    a request holds one place: among its group's, once the replica has been offered it,
//            and before that among the node's. Each has node_facts.requests_max places of
//            request_bytes_max in total, and groups share the node's (request_places.hpp), which
//            has a reserve of a quarter. Beyond them it gets `overloaded`. A query that may wait
//            has its place in the wait_table instead
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "codec/request_codec.hpp"
#include "groups/requests/request_places.hpp"
#include "groups/requests/route_rules.hpp"
#include "groups/requests/wait_table.hpp"
#include "groups/tables/local_groups.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// What the requests of a node share. They may outlive its backend.
struct request_context {
  request_context(std::shared_ptr<const node_facts> node,
                  std::shared_ptr<const local_groups> table);

  const std::shared_ptr<const node_facts> facts;
  const std::shared_ptr<const local_groups> groups;
  std::shared_ptr<const actors::published<forwarder_actor>> router{};  ///< may be null
  std::shared_ptr<const group_placement> placement{};                  ///< may be null
  const std::shared_ptr<wait_table> waits;
  const std::shared_ptr<request_places> routed;  ///< the node's places
  std::atomic<bool> is_stopping{false};
};

/// The requests of one frame. Each replica gets its part in one message, which costs more than a
/// request. For one thread.
class gathered_requests {
 public:
  std::optional<clock::time_point> now;  ///< when the first one was submitted

  /// The group of the last request, which is likely that of the next. May be null.
  [[nodiscard]] group_entry_ptr newest() const { return newest_ ? newest_->to : nullptr; }
  [[nodiscard]] request_batch& batch_for(const group_entry_ptr& entry);
  void hand_over();

 private:
  struct part {
    group_entry_ptr to;
    request_batch requests;
  };

  std::map<raft::group_id, part> parts_;
  part* newest_ = nullptr;
};

[[nodiscard]] request_type type_of(const codec::request& r);
/// False for the requests that the engine serves itself, and that no gate sees.
[[nodiscard]] inline bool is_for_processor(const codec::request& r) {
  return r.kind != codec::request_kind::service && !r.is_for_channels;
}
[[nodiscard]] bool is_addressed_to(const codec::request& r, const group_entry& entry);
/// Null if this node has no replica of the request's group.
[[nodiscard]] group_entry_ptr find_group(const local_groups& groups, const codec::request& r);
/// `entry` may be null. Leaves `is_running` false, which only the forwarder needs.
[[nodiscard]] local_replica replica_of(const group_entry_ptr& entry);

/// One thread at a time has it. If it is destroyed unfinished, it was not applied.
class routed_request {
 public:
  routed_request(std::shared_ptr<request_context> node, codec::request&& sent, request_source from,
                 clock::time_point now, completion done);
  routed_request(routed_request&&) = default;
  routed_request(const routed_request&) = delete;
  routed_request& operator=(const routed_request&) = delete;
  routed_request& operator=(routed_request&&) = delete;
  ~routed_request();

  /// Frees its place and calls the completion. Only the first call counts.
  void finish(result outcome) noexcept;
  void fail(error_code code, std::string message, std::string leader = {}) {
    finish(raft::unexpected(error{code, std::move(message), std::move(leader)}));
  }

  /// Enters it in the node's wait_table. False if it has failed.
  [[nodiscard]] bool begin_wait(const std::string* account, std::uint64_t connection);

  // These two move the record.

  /// Hands it to the replica, or adds it to `together`. The replica takes it and completes it, or
  /// it goes to the forwarder as declined.
  void offer(const group_entry_ptr& to, clock::time_point now,
             gathered_requests* together = nullptr) &&;
  /// Hands it to the forwarder. `leader` is the one that the replica has named.
  void route(request_stage stage, raft::node_id leader = {}) &&;

  codec::request request;
  request_facts facts;
  clock::time_point deadline;
  trace_ptr trace;
  bool is_pinned;  ///< it must not reach a later group of the same name
  wait_ptr wait;   ///< null unless it is a query that may wait

  // Only for the forwarder.
  bool is_named = false;  ///< the replica has named the way, which is therefore no guess
  bool has_current_directory = false;
  std::uint32_t pauses = 0;
  request_places::place hop_place;  ///< among the requests that one other node has
  leader_search search;             ///< of a wait

 private:
  class attempt;

  [[nodiscard]] bool admit(const group_entry_ptr& to);
  [[nodiscard]] bool is_taken_by_gate(clock::time_point now);
  void leave_place();

  std::shared_ptr<request_context> node_;  ///< null once it is finished or moved
  completion done_;
  clock::time_point came_;
  group_entry_ptr entry_;  ///< the last that it was offered to
  request_places::place node_place_;
  std::optional<std::size_t> group_place_;  ///< its bytes, while it has one in `entry_`
};

}  // namespace troupe::groups
