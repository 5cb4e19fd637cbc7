#include "nacos/naming/copies/shared_instances.hpp"

#include <algorithm>
#include <numeric>
#include <thread>
#include <utility>

#include "actors/logging.hpp"
#include "nacos/naming/copies/copies_codec.hpp"

namespace troupe::naming {

namespace {

/// How long a request waits for changes. The response also serves as a heartbeat.
constexpr std::uint64_t change_wait_ms = 1'000;

/// Reviews 200,000 instances in three minutes, using 0.1% of a core.
constexpr std::size_t reviewed_at_once = 64;

/// 40,000 saved instances a second.
constexpr int start_steps_at_once = 4;

/// Clocks synchronized over the network agree within a second.
constexpr std::uint64_t lead_ms_max = 60'000;

constexpr std::string_view ephemeral_mark = "#true";

instance_name name_of(const service_key& key, std::string_view client) {
  return {key, std::string(client.substr(0, client.size() - ephemeral_mark.size()))};
}

}  // namespace

shared_instances::shared_instances(std::shared_ptr<catalogue> shown, shared_instances_options o)
    : catalogue_(std::move(shown)),
      options_(std::move(o)),
      copies_(options_.copies, options_.wall_ms(), steady_ms()) {
  catalogue_->expect_copies();
}

std::unique_lock<std::mutex> shared_instances::at_this_moment() const {
  std::unique_lock lock(mutex_);
  copies_.advance(steady_ms());
  return lock;
}

// ---- visible instances ----

void shared_instances::show(const instance_name& name) {
  // A persistent service with the same name takes precedence; see review().
  catalogue_->show_ephemeral(name.service, name.address + std::string(ephemeral_mark),
                             copies_.shown(name));
}

void shared_instances::show_changed() {
  for (const auto& name : copies_.take_changed()) {
    show(name);
    ++changes_;
  }
}

/// Restores instances that were masked by a persistent service that has since been removed.
void shared_instances::review() {
  for (const auto& name : copies_.next_names(reviewed_at_once)) show(name);
}

void shared_instances::warn_about_clocks() {
  const auto behind = behind_ms();
  if (behind < warned_ms_ + lead_ms_max) return;
  warned_ms_ = behind;
  actors::log_error(
      "another node's clock is {} s ahead of this node's; its time is sent to clients because "
      "they ignore instance lists with older timestamps; synchronize the clocks",
      behind / 1'000);
}

// ---- clients of this node -----------------------------------------------------------------------

std::optional<ephemeral_refusal> shared_instances::put_ephemeral(const service_key& key,
                                                                 ephemeral_registration r) {
  const auto client = r.instance->client();
  const auto name = name_of(key, client);
  auto lock = at_this_moment();
  const auto refused = catalogue_->refusal_of(key, client);
  if (refused) {
    copies_.withdraw(name);
  } else {
    copies_.publish(name, std::move(r.instance), r.registered_us, r.beats);
  }
  show(name);
  ++changes_;
  schedule_flush(std::move(lock));
  return refused;
}

bool shared_instances::erase_ephemeral(const service_key& key, std::string_view client) {
  const auto name = name_of(key, client);
  auto lock = at_this_moment();
  if (!copies_.withdraw(name)) return false;
  show(name);
  ++changes_;
  schedule_flush(std::move(lock));
  return true;
}

void shared_instances::schedule_flush(std::unique_lock<std::mutex> lock) {
  if (std::exchange(is_flush_scheduled_, true)) return;
  lock.unlock();
  options_.after(0, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->flush();
  });
}

void shared_instances::flush() {
  auto lock = at_this_moment();
  is_flush_scheduled_ = false;
  auto ready = answers(false);
  ask_due(std::move(lock));
  give(std::move(ready));
  finish_rounds();
}

ephemeral_display::elsewhere shared_instances::beaten_here(const service_key& key,
                                                           const std::string& address) {
  const auto lock = at_this_moment();
  const instance_name name{key, address};
  const auto* r = copies_.visited(name, false);
  if (!r) return {};
  return {r->instance, r->registered_us, copies_.is_without_owner(name)};
}

bool shared_instances::withdrawn_here(const service_key& key, const std::string& address) {
  auto lock = at_this_moment();
  const instance_name name{key, address};
  const bool was_found = copies_.visited(name, true) != nullptr;
  show_changed();
  schedule_flush(std::move(lock));
  return was_found;
}

std::vector<std::pair<service_key, std::string>> shared_instances::take_contested() {
  const std::lock_guard lock(mutex_);
  std::vector<std::pair<service_key, std::string>> out;
  for (const auto& name : copies_.take_contested()) out.emplace_back(name.service, name.address);
  return out;
}

bool shared_instances::is_waking() const {
  const auto lock = at_this_moment();
  return copies_.is_waking();
}

void shared_instances::leave() {
  is_leaving_ = true;
  ready_answers ready;
  {
    const auto lock = at_this_moment();
    copies_.leave();
    ready = answers(true);
  }
  give(std::move(ready));
}

// ---- waiting for the peers ----

void shared_instances::await_round(round_callback done) {
  auto lock = at_this_moment();
  if (has_stopped_ || rounds_.size() >= rounds_max) {
    lock.unlock();
    return done({options_.others(), false});
  }
  rounds_.emplace_back(copies_.begin_round(), std::move(done));
  schedule_flush(std::move(lock));
}

void shared_instances::finish_rounds() {
  while (true) {
    std::unique_lock lock(mutex_);
    if (rounds_.empty()) return;
    const auto outcome = copies_.outcome_of(rounds_.front().first);
    if (!outcome) return;
    const auto done = std::move(rounds_.front().second);
    rounds_.pop_front();
    lock.unlock();
    done(*outcome);
  }
}

void shared_instances::stop() {
  decltype(rounds_) dropped;  // destroyed after unlocking
  const std::lock_guard lock(mutex_);
  has_stopped_ = true;
  dropped.swap(rounds_);
}

void shared_instances::catch_up(std::function<void(bool)> done) {
  await_round([done = std::move(done)](const auto& round) { done(round.is_complete); });
}

/// The first round finds the registrations, and the second delivers their removal, so the order
/// needs no clock. Only a peer that missed the first is sent a time. Any moment between request and
/// response would do; the middle tolerates the largest error of the shared time.
void shared_instances::deregister(const instance_name& name, std::function<bool()> withdraw,
                                  std::function<void(bool, bool)> done) {
  await_round([this, name, began_us = now_us(), withdraw = std::move(withdraw),
               done = std::move(done)](const sync_rounds::outcome& round) {
    auto lock = at_this_moment();
    const auto until_us = std::midpoint(began_us, now_us());
    for (const auto node : round.missed) copies_.withdraw_at(node, name, until_us);
    lock.unlock();
    const bool was_found = withdraw();
    lock.lock();
    const bool is_elsewhere = copies_.is_elsewhere(name);
    lock.unlock();
    if (!is_elsewhere) return done(was_found, round.is_complete);
    await_round([done, was_found, is_complete = round.is_complete](const auto&) {
      done(was_found, is_complete);
    });
  });
}

// ---- serving requests ----

shared_instances::ready_answers shared_instances::answers(bool all) {
  const auto now = steady_ms();
  ready_answers out;
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    auto& w = at->second;
    auto a = copies_.answer(w.question, all || now - w.since_ms >= change_wait_ms);
    if (!a) {
      ++at;
      continue;
    }
    out.emplace_back(std::move(w.done), std::move(*a));
    at = waiting_.erase(at);
  }
  return out;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): destroyed here, outside the lock
void shared_instances::give(ready_answers all) {
  for (const auto& [done, a] : all) done(response{raft::bytes(encode(a)), {}, {}});
  catalogue_->committed();
}

void shared_instances::answer(const raft::bytes& question, completion done) {
  auto q = decode_question(question.view());
  if (!q) {
    return done(raft::unexpected(error{error_code::invalid_argument, q.error().what, {}}));
  }
  std::erase(q->has, reads_long_answers);
  // Outside the lock, because the callback calls back into this object.
  if (visited_) {
    for (const auto& v : q->visits) visited_(v);
  }
  ready_answers ready;
  {
    const auto lock = at_this_moment();
    const auto node = q->from.node;
    if (auto before = waiting_.extract(node)) {
      auto& w = before.mapped();
      ready.emplace_back(std::move(w.done), *copies_.answer(w.question, true));
    }
    if (auto a = copies_.answer(*q, false)) {
      ready.emplace_back(std::move(done), std::move(*a));
    } else {
      waiting_[node] = {std::move(*q), steady_ms(), std::move(done)};
    }
  }
  give(std::move(ready));
}

// ---- sending requests ----

void shared_instances::ask_due(std::unique_lock<std::mutex> lock) {
  std::vector<copies::sent_request> requests;
  for (const auto node : copies_.due()) requests.push_back(copies_.ask(node));
  lock.unlock();
  for (auto& each : requests) {
    each.question.has.push_back(reads_long_answers);
    const auto sent = std::make_shared<const copies::sent_request>(std::move(each));
    options_.ask(sent->to, raft::bytes(encode(sent->question)),
                 [weak = weak_from_this(), sent](const result& r) {
                   if (const auto self = weak.lock()) self->answered(*sent, r);
                 });
  }
}

void shared_instances::answered(const copies::sent_request& sent, const result& r) {
  const auto node = sent.to;
  auto a = r ? decode_answer(r->data.view()) : raft::unexpected(codec::decode_error{std::string()});
  auto lock = at_this_moment();
  if (!a) {
    const auto& why = a.error().what;
    if (!why.empty()) {
      actors::log_error("ephemeral instance sync with node {} failed: {}", to_string(node), why);
    }
    const bool has_none = !r && r.error().code == error_code::unknown_group;
    copies_.failed(sent, has_none);
    lock.unlock();
    return finish_rounds();
  }
  copies_.take(sent, *a);
  latest_registered_us_ = copies_.latest_registered_us();
  show_changed();
  // Waiting requests may need the changes from this response.
  auto ready = answers(false);
  const auto pause_ms = copies_.pause_left_ms(node);
  ask_due(std::move(lock));
  give(std::move(ready));
  finish_rounds();
  if (pause_ms == 0) return;
  options_.after(pause_ms, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->ask_due(self->at_this_moment());
  });
}

void shared_instances::tick() {
  const auto others = options_.others();
  auto lock = at_this_moment();
  copies_.set_peers(others);
  copies_.expire();
  show_changed();
  review();
  warn_about_clocks();
  for (int i = 0; i < start_steps_at_once && copies_.catch_up(); ++i) show_changed();
  if (copies_.has_caught_up()) catalogue_->copies_loaded();
  copies_.set_ready(catalogue_->is_loaded());
  auto ready = answers(false);
  ask_due(std::move(lock));
  give(std::move(ready));
  finish_rounds();
}

// ---- on disk ------------------------------------------------------------------------------------

void shared_instances::recall(saved_copies saved) {
  const auto lock = at_this_moment();
  copies_.recall(std::move(saved), options_.wall_ms());
}

std::optional<saved_copies> shared_instances::saved() const {
  saved_copies all{options_.wall_ms(), time_ms(), {}};
  while (true) {
    {
      const std::lock_guard lock(mutex_);
      if (!copies_.has_caught_up()) return std::nullopt;
      if (!copies_.save_some(all)) return all;
    }
    std::this_thread::yield();  // the lock is not fair
  }
}

// ---- metrics ----

std::vector<raft::node_id> shared_instances::ready_nodes() const {
  const auto lock = at_this_moment();
  return copies_.ready_nodes();
}

std::uint64_t shared_instances::time_ms() const {
  return copies_.time().at(steady_ms());
}

std::uint64_t shared_instances::now_us() const {
  const auto steady_us = options_.steady_us();
  const auto time_us = copies_.time().at(steady_us / 1'000) * 1'000 + steady_us % 1'000;
  return std::max(time_us, latest_registered_us_ + 1);
}

std::vector<copies::owner_figures> shared_instances::figures() const {
  const auto lock = at_this_moment();
  return copies_.figures();
}

}  // namespace troupe::naming
