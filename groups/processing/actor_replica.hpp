// actor_replica: runs a processor inside a user's own actor, for troupe::add_actor(). It is the
// state of that actor's standard handlers. Independent of the actor's type and other messages.
#pragma once

#include <chrono>
#include <functional>
#include <memory>

#include "actors/applying/processor_time.hpp"
#include "actors/messages.hpp"
#include "persistence/group_state.hpp"
#include "troupe/processor.hpp"

namespace troupe::groups {

/// Sent by the actor to itself while the store is stalled.
struct commit_again {};

/// Call it before the actor is spawned: commands then wait until it is known whether they need the
/// time.
void await_actor_replica(const persistence::group_state& data);
/// For a processor actor that handles the messages itself; see troupe::processor_protocol.
void keep_time(const persistence::group_state& data);

class actor_replica {
 public:
  /// Calls processor::loaded(). `commit_later` must call commit() after the pause.
  actor_replica(std::shared_ptr<processor> served, const persistence::group_state& data,
                std::function<void(std::chrono::milliseconds pause)> commit_later);
  /// Calls processor::leader_stopped() if the replica leads.
  ~actor_replica();
  actor_replica(const actor_replica&) = delete;
  actor_replica& operator=(const actor_replica&) = delete;

  /// Only one batch is in flight at a time.
  void apply(const actors::apply_batch& batch,
             caf::typed_response_promise<actors::apply_done> promise);
  void commit();
  void query(actors::query_job& job) const;
  void role_changed(const member_state& now);

 private:
  void stop_leading();

  std::shared_ptr<processor> served_;
  actors::processor_time calls_{*served_};
  std::function<void(std::chrono::milliseconds)> commit_later_;
  raft::term leading_term_;  ///< none unless leader_stopped() is due

  // The batch in flight, if `write_` is set.
  std::unique_ptr<persistence::state_write> write_;
  std::shared_ptr<persistence::group_state> due_in_;  ///< null unless its next deadline is wanted
  persistence::applied_change change_;
  actors::apply_done done_;
  caf::typed_response_promise<actors::apply_done> promise_;
};

}  // namespace troupe::groups

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::groups::commit_again)
