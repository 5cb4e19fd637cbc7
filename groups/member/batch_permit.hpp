// batch_permit: when a leader may start its next batch of writes, by the node's batch_limiter. A
// group holds its place until the batch is committed. Independent of actors and clocks.
//
// A group waits only if its last batch had several writes: otherwise there are few to collect.
// Neither a wait nor a place lasts longer than `wait_max` after that batch. So requests' deadlines
// are noticed, and a group without a quorum loses its place. It gets no other until it commits.
#pragma once

#include <chrono>
#include <functional>
#include <utility>

#include "groups/tables/batch_limiter.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

class batch_permit {
 public:
  using time_point = batch_limiter::time_point;
  static constexpr std::chrono::milliseconds wait_max{100};

  /// Without a `limiter` the group never waits. `call` must make the owner ask may_propose() again.
  batch_permit(batch_limiter* limiter, std::function<void()> call)
      : limiter_(limiter), ticket_(std::move(call)) {}
  batch_permit(const batch_permit&) = delete;
  batch_permit& operator=(const batch_permit&) = delete;
  ~batch_permit() { leave(); }

  /// After false, ask again when called, when `commit` has risen, and at next_deadline().
  [[nodiscard]] bool may_propose(raft::log_index commit, time_point now);
  /// The log has a new batch.
  void proposed(raft::log_index first, raft::log_index last, time_point now);
  /// Frees a place that is no longer needed. `is_waiting`: may_propose() has just said no.
  void update(raft::log_index commit, bool is_waiting, time_point now);
  /// The group no longer leads, so its batch may never be committed.
  void forget();
  [[nodiscard]] time_point next_deadline() const;

 private:
  void leave();

  batch_limiter* limiter_;
  batch_limiter::ticket ticket_;
  bool has_asked_ = false;   ///< the ticket waits, or has a place
  bool uses_place_ = false;  ///< for a batch in the log
  bool is_waiting_ = false;
  bool had_several_ = false;
  raft::log_index last_;
  time_point overdue_at_;
};

}  // namespace troupe::groups
