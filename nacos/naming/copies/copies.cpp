#include "nacos/naming/copies/copies.hpp"

#include <algorithm>
#include <utility>

namespace troupe::naming {

namespace {

/// Time during which this process was stopped or suspended does not count against its peers.
constexpr std::uint64_t gap_ms_max = 2'000;
constexpr std::size_t at_once = 512;
constexpr std::size_t visits_at_once = 2'000;
constexpr std::uint64_t over_kept_ms = 600'000;

}  // namespace

copies::copies(copies_options o, std::uint64_t wall_ms, std::uint64_t steady_ms)
    : options_(o), time_(wall_ms, steady_ms), steady_ms_(steady_ms) {
  // Makes the first request for an empty owner receive one full, empty sync.
  own_.begin_at(1);
}

void copies::advance(std::uint64_t steady_ms) {
  if (steady_ms <= steady_ms_) return;
  now_ms_ += std::min(steady_ms - steady_ms_, gap_ms_max);
  if (steady_ms - steady_ms_ > gap_ms_max) woke_ms_ = now_ms_;
  steady_ms_ = steady_ms;
}

// ---- clients of this node -----------------------------------------------------------------------

void copies::publish(const instance_name& name, host_ptr instance, std::uint64_t registered_us,
                     bool beats) {
  own_.put({name, std::move(instance), own_.last_revision() + 1, registered_us, beats}, now_ms_);
}

bool copies::withdraw(const instance_name& name) {
  const auto* known = own_.find(name.service, name.address);
  if (!known || !known->instance) return false;
  contested_.erase(name);
  own_.put({name, nullptr, own_.last_revision() + 1, known->registered_us, known->beats}, now_ms_);
  return true;
}

const owner_records::record* copies::visited(const instance_name& name, bool deregisters) {
  const owner_records::record* latest = nullptr;
  for (auto& [owner, copy] : copies_) {
    auto* r = copy.records.find(name.service, name.address);
    if (!r || !r->instance || r->is_withdrawn) continue;
    // A connection's instance stays, but may hide an earlier one of a heartbeat client.
    if (deregisters) {
      visits_[owner].insert({name, true, r->registered_us});
      urgent_.insert(owner);
    }
    if (!r->beats) continue;
    if (deregisters) {
      r->is_withdrawn = true;
      changed_.push_back(name);
    } else {
      visits_[owner].insert({name, false});
    }
    // A superseded registration is of no use to the node that takes over.
    if (r->superseded_ms != 0) continue;
    if (!latest || latest->registered_us < r->registered_us) latest = r;
  }
  return latest;
}

void copies::withdraw_at(raft::node_id node, const instance_name& name, std::uint64_t until_us) {
  auto& waiting = missed_[node];
  while (waiting.size() >= missed_max) waiting.pop_front();
  waiting.push_back({name, true, until_us});
}

bool copies::is_elsewhere(const instance_name& name) const {
  return std::ranges::any_of(copies_, [&](const auto& each) {
    const auto* r = each.second.records.find(name.service, name.address);
    return r && r->instance;
  });
}

bool copies::is_without_owner(const instance_name& name) const {
  return std::none_of(copies_.begin(), copies_.end(), [&](const auto& each) {
    const auto& [owner, copy] = each;
    const auto* r = copy.records.find(name.service, name.address);
    const bool is_replaced =
        owner.node == options_.self.node || peers_.owner_at(owner.node).value_or(owner) != owner;
    return r && r->instance && !copy.is_leaving && !is_replaced &&
           now_ms_ - copy.confirmed_ms() < unresponsive_after_ms();
  });
}

// ---- visible instances ----

std::vector<instance_name> copies::take_changed() {
  std::vector<instance_name> out;
  while (!changed_.empty() && out.size() < at_once) {
    out.push_back(std::move(changed_.front()));
    changed_.pop_front();
  }
  return out;
}

std::vector<instance_name> copies::next_names(std::size_t most) {
  std::vector<instance_name> out;
  const auto copy = copies_.lower_bound(named_.of);
  const bool is_own = named_.of == instance_owner{};
  if (is_own || copy != copies_.end()) {
    const auto& records = is_own ? own_ : copy->second.records;
    if (!is_own && copy->first != named_.of) named_ = {copy->first, 0, false};
    std::size_t looked_at = 0;
    records.each_after(named_.revision, [&](const auto& r) {
      if (looked_at == most) return false;
      ++looked_at;
      named_.revision = r.revision;
      if (r.instance) out.push_back(r.name());
      return true;
    });
    if (looked_at == most) return out;
  }
  // Continue with the next owner, or wrap around to this node.
  const auto next = is_own ? copies_.begin() : copies_.upper_bound(named_.of);
  named_ = next == copies_.end() ? copy_position{} : copy_position{next->first, 0, false};
  return out;
}

std::vector<copies::candidate> copies::candidates(const instance_name& name) {
  std::vector<candidate> out;
  const auto add = [&](owner_records& in, owner_copy* of, const instance_owner& owner) {
    auto* r = in.find(name.service, name.address);
    if (r && r->instance && !r->is_withdrawn) out.push_back({r, of, owner});
  };
  add(own_, nullptr, options_.self);
  for (auto& [owner, copy] : copies_) add(copy.records, &copy, owner);
  std::sort(out.begin(), out.end(), [](const auto& a, const auto& b) {
    return std::pair(a.record->registered_us, a.owner) >
           std::pair(b.record->registered_us, b.owner);
  });
  return out;
}

bool copies::is_back(const candidate& c) {
  if (c.record->superseded_ms == 0 || !c.of) return true;
  const auto confirmed_ms = c.of->confirmed_ms();
  // The client has left that node. Its stale record must not reappear when it ends elsewhere.
  const bool lives = !c.of->is_leaving && confirmed_ms > c.record->superseded_ms &&
                     now_ms_ - confirmed_ms < peer_liveness::late_after_ms;
  if (!lives) hidden_[c.owner].insert(c.record->name());
  return lives;
}

host_ptr copies::shown(const instance_name& name) {
  host_ptr best;
  for (const auto& c : candidates(name)) {
    auto& r = *c.record;
    const bool was_superseded = r.superseded_ms != 0;
    if (best) {
      if (!was_superseded) r.superseded_ms = now_ms_;
    } else if (is_back(c)) {
      best = r.instance;
      r.superseded_ms = 0;
      r.is_hidden = false;
    } else {
      r.is_hidden = true;
    }
    if (!c.of && !r.beats && was_superseded != (r.superseded_ms != 0)) contested_.insert(name);
  }
  return best;
}

// ---- sending requests ----

void copies::set_peers(const std::vector<raft::node_id>& others) {
  peers_.set_peers(others);
  rounds_.set_peers(others);
  std::erase_if(missed_,
                [&](const auto& m) { return std::ranges::find(others, m.first) == others.end(); });
}

std::vector<raft::node_id> copies::due() const {
  std::vector<raft::node_id> out;
  for (const auto node : peers_.all()) {
    const auto owner = peers_.owner_at(node);
    // Heartbeats can wait for the next request.
    const bool is_urgent = missed_.contains(node) || (owner && urgent_.contains(*owner));
    if (rounds_.is_due(node) || peers_.is_due(node, now_ms_, is_urgent)) out.push_back(node);
  }
  return out;
}

copies::sent_request copies::ask(raft::node_id node) {
  sent_request sent{node, {}};
  auto& q = sent.question;
  q.is_ordered = true;
  q.is_immediate = rounds_.is_due(node);
  q.from = options_.self;
  q.time_ms = time_.at(steady_ms_);
  const auto has = [&](const instance_owner& owner) {
    const auto copy = copies_.find(owner);
    q.has.push_back(copy == copies_.end() ? copy_position{owner, 0, false}
                                          : copy->second.position_for(node));
  };
  const auto owner = peers_.owner_at(node);
  if (owner) has(*owner);
  for (const auto& other : peers_.known_to(node, now_ms_)) {
    const auto& who = other.who;
    if (who == options_.self || peers_.reaches(who, now_ms_, peer_liveness::late_after_ms)) {
      continue;
    }
    if (is_recalling(who)) continue;
    // Any node may be the first to reach an unresponsive owner again. It must report that owner's
    // changes before their consequence: an instance that it has given up to that owner.
    const bool waits_for_it = other.remembered != 0 && !is_behind(other);
    if (waits_for_it ? copies_.contains(who) : peers_.best_source(who, now_ms_) == node) has(who);
  }
  add_visits(sent);
  peers_.asked(node, now_ms_);
  if (q.is_immediate) rounds_.asked(node, now_ms_);
  return sent;
}

void copies::add_visits(sent_request& sent) {
  auto& out = sent.question.visits;
  if (const auto missed = missed_.find(sent.to); missed != missed_.end()) {
    auto& waiting = missed->second;
    for (; !waiting.empty() && out.size() < visits_at_once; waiting.pop_front()) {
      out.push_back(std::move(waiting.front()));
    }
    if (waiting.empty()) missed_.erase(missed);
  }
  sent.missed = out.size();
  if (const auto owner = peers_.owner_at(sent.to)) {
    auto& waiting = visits_[*owner];
    while (!waiting.empty() && out.size() < visits_at_once) {
      out.push_back(std::move(waiting.extract(waiting.begin()).value()));
    }
    if (waiting.empty()) {
      visits_.erase(*owner);
      urgent_.erase(*owner);
    }
  }
  sent.has_all_visits = out.size() < visits_at_once;
}

bool copies::is_behind(const owner_status& of) const {
  if (of.who == options_.self || over_.contains(of.who)) return false;
  const auto copy = copies_.find(of.who);
  return copy == copies_.end() || !copy->second.is_whole() ||
         copy->second.revision() < of.remembered;
}

/// Lists every copy, however briefly its owner has been unresponsive: a node that restarts within
/// seconds needs the instances of its previous run.
std::vector<owner_status> copies::known_owners(const instance_owner& asker) const {
  const auto is_replaced = [&](const auto& who) { return who.node == asker.node && who != asker; };
  auto out = peers_.heard(now_ms_);
  std::erase_if(out, [&](const auto& h) { return is_replaced(h.who); });
  for (const auto& [owner, copy] : copies_) {
    if (peers_.reaches(owner, now_ms_) && !is_replaced(owner)) continue;
    if (!copy.is_whole() || copy.is_over) continue;
    out.push_back({owner, now_ms_ - copy.confirmed_ms(), copy.is_leaving, copy.revision()});
  }
  return out;
}

void copies::failed(const sent_request& sent, bool has_no_copies) {
  peers_.failed(sent.to, has_no_copies, now_ms_);
  rounds_.failed(sent.to, sent.question.is_immediate);
  const auto& visits = sent.question.visits;
  for (auto i = sent.missed; i > 0; --i) missed_[sent.to].push_front(visits[i - 1]);
  const auto owner = peers_.owner_at(sent.to);
  if (!owner) return;
  for (auto i = sent.missed; i < visits.size(); ++i) {
    visits_[*owner].insert(visits[i]);
    if (visits[i].deregisters) urgent_.insert(*owner);
  }
}

void copies::take(const sent_request& sent, const sync_response& answer) {
  time_.observe(answer.time_ms, steady_ms_);
  peers_.answered(sent.to, answer, now_ms_);
  // The peer's own changes come first.
  const bool has_all_changes = answer.updates.empty() || answer.updates.front().complete;
  rounds_.answered(sent.to, sent.question.is_immediate, sent.has_all_visits && has_all_changes);
  awake_since_ms_ = std::min(awake_since_ms_, now_ms_ - answer.awake_ms);
  for (const auto& update : answer.updates) apply_update(answer.from.who, update);
}

void copies::apply_update(const instance_owner& source, const owner_update& update) {
  const auto& owner = update.of.who;
  const bool is_second_hand = owner != source;
  const bool is_remembered = update.of.remembered != 0;
  if (owner == options_.self || (is_remembered && over_.contains(owner))) return;
  if (is_second_hand && peers_.reaches(owner, now_ms_, peer_liveness::late_after_ms)) return;
  const auto heard_ms = now_ms_ - std::min(now_ms_, update.of.before_ms);
  auto& copy = copies_.try_emplace(owner, owner, heard_ms).first->second;
  if (copy.is_over) return;  // a new copy starts once the old one is removed
  copy.is_leaving = update.of.leaving;
  copy.take(source.node, update, now_ms_, changed_);
  for (const auto& c : update.changes) {
    latest_registered_us_ = std::max(latest_registered_us_, c.registered_us);
  }
  if (copy.is_leaving) return;
  // Instances that were hidden while their owner was unresponsive may be visible now.
  if (const auto hidden = hidden_.extract(owner)) {
    changed_.insert(changed_.end(), hidden.mapped().begin(), hidden.mapped().end());
  }
}

// ---- serving requests ----

std::optional<sync_response> copies::answer(const sync_request& question, bool now) {
  time_.observe(question.time_ms, steady_ms_);
  sync_response a;
  a.from = {options_.self, 0, leaving_};
  a.time_ms = time_.at(steady_ms_);
  a.ready = ready_ && !leaving_;
  a.awake_ms = now_ms_ - awake_since_ms_;
  a.known_owners = known_owners(question.from);
  batch_budget budget;
  bool has_changes = false;
  const auto add = [&](const owner_records& records, std::uint64_t revision,
                       const copy_position& has, const owner_status& of) {
    a.updates.push_back(of.remembered != 0 ? collect_remaining(records, revision, has, budget)
                                           : collect_changes(records, revision, has, budget));
    a.updates.back().of = of;
    has_changes = has_changes || has.in_full || a.updates.back().from_start ||
                  !a.updates.back().changes.empty();
  };
  const auto own = std::find_if(question.has.begin(), question.has.end(),
                                [&](const auto& has) { return has.of == options_.self; });
  add(own_, own_.last_revision(),
      own == question.has.end() ? copy_position{options_.self, 0, false} : *own, a.from);
  for (const auto& of : a.known_owners) {
    const auto has = std::find_if(question.has.begin(), question.has.end(),
                                  [&](const auto& h) { return h.of == of.who; });
    const auto copy = copies_.find(of.who);
    if (has == question.has.end() || copy == copies_.end() || !copy->second.is_whole()) continue;
    // Nodes must not keep confirming a remembered owner to each other: it would never expire.
    if (of.remembered != 0 && has->revision >= of.remembered && !has->in_full) continue;
    add(copy->second.records, copy->second.revision(), *has, of);
  }
  if (!has_changes && !now && !question.is_immediate) return std::nullopt;
  return a;
}

// ---- expiry ----

std::uint64_t copies::grace_of(const owner_copy& c) const {
  // A node that reaches no majority is probably the partitioned one. When the partition heals,
  // links recover one by one, and the first must not expire the instances behind the others.
  if (now_ms_ - no_majority_ms_ <= unresponsive_after_ms()) return options_.grace_ms * 3;
  return c.is_leaving ? leaving_grace_ms() : options_.grace_ms;
}

bool copies::expire() {
  if (!peers_.reaches_majority(now_ms_, unresponsive_after_ms())) no_majority_ms_ = now_ms_;
  own_.forget_removals(now_ms_);
  std::erase_if(over_, [&](const auto& o) { return now_ms_ - o.second > over_kept_ms; });
  for (auto at = copies_.begin(); at != copies_.end(); ++at) {
    auto& copy = at->second;
    copy.records.forget_removals(now_ms_);
    copy.is_over = copy.is_over || now_ms_ - copy.confirmed_ms() >= grace_of(copy);
    if (!copy.is_over) continue;
    for (auto& name : copy.records.first_names(at_once)) {
      copy.records.drop(*copy.records.find(name.service, name.address));
      changed_.push_back(std::move(name));
    }
    if (copy.records.is_empty()) {
      hidden_.erase(at->first);
      visits_.erase(at->first);
      urgent_.erase(at->first);
      over_[at->first] = now_ms_;
      copies_.erase(at);
    }
    return true;
  }
  return false;
}

std::vector<copies::owner_figures> copies::figures() const {
  std::vector<owner_figures> out{{options_.self, own_.count(), 0}};
  for (const auto& [owner, copy] : copies_) {
    out.push_back({owner, copy.records.count(), now_ms_ - copy.confirmed_ms()});
  }
  return out;
}

}  // namespace troupe::naming
