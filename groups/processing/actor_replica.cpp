#include "groups/processing/actor_replica.hpp"

#include <utility>

#include "actors/apply_command.hpp"
#include "actors/applying/monitored_state.hpp"
#include "actors/callback.hpp"
#include "groups/processing/query_pool.hpp"

namespace troupe::groups {

using timing = actors::monitored_state::timing;

void await_actor_replica(const persistence::group_state& data) {
  set_time_use(data, timing::unknown);
}

void keep_time(const persistence::group_state& data) {
  set_time_use(data, timing::timed);
}

actor_replica::actor_replica(std::shared_ptr<processor> served,
                             const persistence::group_state& data,
                             std::function<void(std::chrono::milliseconds)> commit_later)
    : served_(std::move(served)), commit_later_(std::move(commit_later)) {
  set_time_use(data, calls_.is_timed() ? timing::timed : timing::none);
  actors::call_back([&] { served_->loaded(*data.view()); });
}

actor_replica::~actor_replica() {
  stop_leading();
}

void actor_replica::apply(const actors::apply_batch& batch,
                          caf::typed_response_promise<actors::apply_done> promise) {
  // The actor shares its thread. The commands that do not fit into a turn are sent again.
  const auto turn_end = clock::now() + std::chrono::milliseconds{5};
  write_ = batch.data->begin();
  promise_ = std::move(promise);
  done_ = {};
  due_in_ = batch.wants_next_due && calls_.is_timed() ? batch.data : nullptr;
  for (const auto& entry : batch.commands) {
    done_.replies.push_back(actors::apply_command(
        entry, *write_,
        [&](const command& c, state_batch& data) { return calls_.apply(c, data); }));
    if (!write_->read_status().ok() || clock::now() >= turn_end) break;
  }
  change_ = batch.change_at(done_.replies.size());
  done_.applied = change_.index;
  commit();
}

void actor_replica::commit() {
  if (!write_) return;
  done_.status = write_->read_status();
  if (done_.status.ok()) done_.status = write_->commit(change_);
  if (done_.status.code() == persistence::status_code::stalled) {
    return commit_later_(std::chrono::milliseconds{5});
  }
  write_.reset();
  // After a failure the replica restarts with a new actor, which loads again.
  if (done_.status.ok()) actors::call_back([&] { served_->committed(); });
  if (done_.status.ok() && due_in_) {
    actors::call_back([&] { calls_.find_due(*due_in_->view(), done_.next_due); });
  }
  promise_.deliver(std::move(done_));
}

void actor_replica::query(actors::query_job& job) const {
  const auto index = job.data->applied();
  const auto view = job.data->view();
  for (auto& q : job.queries) answer_query(*served_, q, *view, clock::now(), nullptr, index);
}

void actor_replica::role_changed(const member_state& now) {
  actors::call_back([&] { served_->member_changed(now); });
  if (now.is_leader && now.term == leading_term_) return;
  stop_leading();
  if (!now.is_leader) return;
  leading_term_ = now.term;
  actors::call_back([&] { served_->leader_started(now.term); });
}

void actor_replica::stop_leading() {
  if (std::exchange(leading_term_, {}).is_none()) return;
  actors::call_back([&] { served_->leader_stopped(); });
}

}  // namespace troupe::groups
