#include "actors/applying/apply_gate.hpp"

#include <algorithm>
#include <utility>

#include "actors/applying/control_entry.hpp"
#include "actors/logging.hpp"
#include "codec/prefetch.hpp"
#include "raft/bundle.hpp"

namespace troupe::actors {

using codec::replica_state;

apply_gate::apply_gate(std::shared_ptr<monitored_state> state) : state_(std::move(state)) {
  const auto& monitor = state_->monitor();
  const auto facts = monitor.facts();
  supported_ = facts.supported;
  version_ = facts.version.active;
  level_ = facts.level;
  decided_ = facts.to_skip;
  for (const auto& [at, actors] : facts.to_set_aside) decided_.insert(at);
  abandoned_calls_ = state_->abandoned_at_start();
  if (facts.held && facts.held->is_halted) failed_.insert(facts.held->at);
  for (const auto& [at, count] : monitor.crashes()) {
    if (at.index <= facts.applied) continue;
    failed_.insert(at);
    if (count == 0) continue;
    log_warning("group {}: the process crashed in apply at entry {} of term {} in {} earlier run{}",
                monitor.name(), to_string(at.index), to_string(at.term), count,
                count == 1 ? "" : "s");
  }
}

void apply_gate::reload() {
  state_->reload();
  const auto facts = state_->monitor().facts();
  version_ = facts.version.active;
  level_ = facts.level;
}

void apply_gate::read_ahead(const raft::entries& committed) {
  for (const auto& e : committed) {
    const auto skipped = skipped_by(*e);
    if (!skipped) continue;
    decided_.insert(*skipped);
    const auto decided = codec::decode_control(e->data.view()).value();
    state_->update([&](replica_facts& f) {
      if (decided.kind == codec::control_kind::skip) f.to_skip.insert(*skipped);
      for (const auto& in : decided.handlers) f.to_set_aside[*skipped].insert(in.actor);
    });
  }
}

apply_gate::decision apply_gate::decide(const raft::entry& next) {
  const auto state = state_->monitor().state();
  is_halted_ = is_halted_ || state == replica_state::diverged || state == replica_state::suspended;
  if (is_halted_) return decision::halt;
  if (comes_too_late(next)) return halt(replica_state::applied_skipped, next);
  if (is_ordinary(next)) return decision::apply;
  const entry_id id{next.index, next.term};
  // First, because skipping may involve the processor.
  if (!supported_.contains(version_)) return halt(replica_state::unsupported_version, next);
  const auto& monitor = state_->monitor();
  const auto in = monitor.handler_at(id);
  if (monitor.facts().spares(id, in)) return decision::skip;
  if (!monitor.suspends(id)) return decided_.contains(id) ? decision::skip : decision::apply;
  state_->update([&](replica_facts& f) { f.halted_in = in; });
  return halt(replica_state::suspended, next);
}

bool apply_gate::is_marked(const raft::entry& e) const {
  const auto has_one = [&e](const std::set<entry_id>& marks) {
    return std::any_of(marks.lower_bound({e.index, e.term}), marks.upper_bound({e.last(), e.term}),
                       [&e](const entry_id& mark) { return mark.term == e.term; });
  };
  return has_one(decided_) || has_one(failed_);
}

void apply_gate::add_commands(const raft::entry& e, std::vector<logged_command>& to) const {
  raft::command_reader commands(e);
  // Each size says where the next one is, so the CPU would wait for them one by one.
  constexpr std::size_t ahead_bytes = 2048;
  const auto data = e.data.view();
  for (auto index = e.index; index <= e.last(); index = next(index)) {
    const auto one = commands.next();
    const auto ahead = static_cast<std::size_t>(one.data() - data.data()) + ahead_bytes;
    if (ahead < data.size()) codec::prefetch(data.substr(ahead, one.size()));
    to.push_back({{index, e.term, e.data.part(one), version_}, e.type, level_});
  }
}

void apply_gate::log_skip(const raft::entry& e) const {
  log_warning("group {}: skipping entry {} of term {}, at an operator's request",
              state_->monitor().name(), to_string(e.index), to_string(e.term));
}

reply apply_gate::skip(persistence::state_batch& own, const raft::entry& e) const {
  log_skip(e);
  record_skip(own, e.index);
  return reply::refused("an operator skipped this command");
}

bool apply_gate::sets_actors_aside(const raft::entry& e) const {
  const auto facts = state_->monitor().facts();
  const entry_id id{e.index, e.term};
  return !facts.to_skip.contains(id) && facts.to_set_aside.contains(id);
}

std::set<std::string> apply_gate::skip_with_next_batch(const raft::entry& e) {
  auto facts = state_->monitor().facts();
  const entry_id id{e.index, e.term};
  std::set<std::string> set_aside;
  if (!facts.to_skip.contains(id)) set_aside = std::move(facts.to_set_aside[id]);
  if (set_aside.empty()) log_skip(e);
  // Each name has a space on both sides, which is what comes_too_late() looks for.
  std::string recorded = set_aside.empty() ? "" : " ";
  for (const auto& actor : set_aside) {
    log_warning("group {}: pausing actor {} at entry {} of term {}, at an operator's request",
                state_->monitor().name(), actor, to_string(e.index), to_string(e.term));
    recorded += actor + ' ';
  }
  state_->record_skip_with(e.index, std::move(recorded));
  return set_aside;
}

bool apply_gate::has_lost_processor() {
  const auto now = state_->monitor().abandoned_calls();
  if (std::exchange(abandoned_calls_, now) == now) return false;
  is_halted_ = true;
  return true;
}

bool apply_gate::may_resume() const {
  const auto facts = state_->monitor().facts();
  return facts.fault().state == replica_state::suspended &&
         facts.spares(facts.halted.at, facts.halted_in);
}

apply_gate::decision apply_gate::halt(replica_state why, const raft::entry& at) {
  is_halted_ = true;
  state_->update([&](replica_facts& f) { f.halted = {why, {at.index, at.term}}; });
  return decision::halt;
}

/// `e` skips a handler that this replica has run, and no operator has chosen to keep that.
bool apply_gate::comes_too_late(const raft::entry& e) const {
  const auto skipped = skipped_by(e);
  if (!skipped || state_->monitor().facts().kept_at == previous(e.index)) return false;
  const auto spared = persistence::skipped_actors(*state_->own_view(), skipped->index);
  if (!spared || spared->empty()) return !spared;
  const auto decided = codec::decode_control(e.data.view()).value();
  const auto has_run = [&](const handler_name& in) {
    return spared->find(' ' + in.actor + ' ') == std::string::npos;
  };
  return decided.kind == codec::control_kind::skip ||
         std::ranges::any_of(decided.handlers, has_run);
}

}  // namespace troupe::actors
