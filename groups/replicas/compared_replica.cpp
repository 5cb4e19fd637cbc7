#include "groups/replicas/compared_replica.hpp"

#include <algorithm>
#include <utility>

#include "persistence/database/cluster_records.hpp"

namespace troupe::groups {

using codec::hash_progress;

void compared_replica::check(clock::time_point now) {
  if (!refresh() || round_) return;
  auto pinned = io_.pin();
  if (!pinned) return;
  begin_reading(*std::move(pinned), false, now);
  if (round_) round_->is_check = true;
}

void compared_replica::recheck(clock::time_point now) {
  if (!refresh() || round_) return;
  if (hashes_.empty()) return check(now);
  begin_reading({start_, {{hashes_.back().index, hashes_.back().term}, nullptr}}, false, now);
  round_->is_check = true;
}

void compared_replica::compare(comparison_done done) {
  if (next_callers_.size() < callers_max) return next_callers_.push_back(std::move(done));
  done(raft::unexpected(error{error_code::overloaded,
                              "group '" + entry_->name() + "' has too many pending comparisons",
                              {}}));
}

void compared_replica::reached(pinned_replica pinned, clock::time_point now) {
  refresh();
  begin_reading(std::move(pinned), true, now);
}

codec::hash_reply compared_replica::respond(raft::log_index index, raft::log_index applied,
                                            clock::time_point now) {
  if (wants_data(*entry_)) return {hash_progress::needs_data};
  const bool applies = refresh();
  // This state is about to be replaced. Its hash could only stop the replicas that must do that.
  if (const auto state = entry_->monitor()->facts().fault().state;
      state == codec::replica_state::diverged || state == codec::replica_state::applied_skipped) {
    return {};
  }
  if (const auto kept = std::ranges::find(hashes_, index, &group_content::index);
      kept != hashes_.end()) {
    // The requester may have restarted, and forgotten that all were equal.
    const auto copied_at = entry_->copied_at() > same_at_ ? entry_->copied_at() : raft::log_index{};
    return {hash_progress::done, kept->term, kept->hash, copied_at};
  }
  if (applies && !round_ && applied == index) {
    auto pinned = io_.pin();
    if (pinned && pinned->state.point.index == index) begin_reading(*std::move(pinned), false, now);
  }
  if (round_ && round_->own && round_->own->point.index == index) return {hash_progress::reading};
  // The requester will reach this round's entry. Another one would restart everyone's reading.
  const bool is_compared_later =
      round_ && round_->own && round_->own->is_at_compare_entry && round_->own->point.index > index;
  if (!applies || is_compared_later) return {};
  return {applied > index ? hash_progress::passed : hash_progress::behind};
}

clock::time_point compared_replica::advance(clock::time_point now) {
  const bool applies = refresh();
  if (round_ && awaits_entry() && now >= round_->entry_deadline) {
    fail(error_code::read_timed_out, "the replica did not catch up in time");
  }
  if (round_ && !awaits_entry() && round_->own->records) read_slice();
  if (round_ && !awaits_entry()) {
    if (const auto replies = std::exchange(round_->own->replies, {})) evaluate(*replies, now);
  }
  if (!round_ && !next_callers_.empty()) {
    round_ = std::make_shared<round>(
        round{false, std::exchange(next_callers_, {}), raft::log_index::max()});
    applies ? propose(now) : fail(error_code::no_leader, "the replica is out of service");
  }
  if (!round_) return clock::time_point::max();
  if (awaits_entry()) return round_->entry_deadline;

  auto& own = *round_->own;
  if (now >= own.poll_at) {
    own.poll_at = clock::time_point::max();
    io_.poll(own.point.index, [weak = std::weak_ptr(round_->own)](hash_replies replies) {
      if (const auto same = weak.lock()) same->replies = std::move(replies);
    });
  }
  return own.records ? now : own.poll_at;
}

bool compared_replica::refresh() {
  const auto facts = entry_->monitor()->facts();
  if (std::exchange(start_, facts.start) != facts.start || facts.is_loading) {
    hashes_.clear();
    if (round_) fail(error_code::no_leader, "the replica was restarted");
  }
  const auto state = facts.fault().state;
  return state == codec::replica_state::healthy || state == codec::replica_state::no_majority;
}

void compared_replica::begin_reading(pinned_replica pinned, bool is_at_compare_entry,
                                     clock::time_point now) {
  if (pinned.start != start_) return;
  if (!round_) round_ = std::make_shared<round>();
  round_->own = std::make_shared<reading>(
      reading{pinned.state.point, std::move(pinned.state.records), is_at_compare_entry, now});
}

void compared_replica::propose(clock::time_point now) {
  round_->own.reset();
  round_->entry_deadline = now + entry_timeout;
  io_.propose([this, weak = std::weak_ptr(round_)](const result& applied) {
    if (weak.expired() || !awaits_entry()) return;
    if (!applied) return finish(raft::unexpected(applied.error()));
    if (!round_->callers.empty()) round_->index_min = applied->index;
  });
}

/// Only the processor's keys count: sessions store responses, and those may differ without harm.
void compared_replica::read_slice() {
  constexpr std::size_t record_cost_bytes = 256;
  constexpr auto space = static_cast<char>(persistence::state_space::data);
  auto& own = *round_->own;
  std::size_t bytes = 0;
  own.records->scan(std::string(1, space), std::exchange(own.next_key, {}),
                    [&](std::string_view key, std::string_view value) {
                      if (bytes >= slice_bytes) {
                        own.next_key = key;
                        return false;
                      }
                      bytes += record_cost_bytes + key.size() + value.size();
                      const codec::backup_record r{space, key.substr(1), value};
                      if (!persistence::tells_of_cluster(entry_->id(), r)) own.sum.add(r);
                      return true;
                    });
  if (!own.records->read_status().ok()) {
    return fail(error_code::storage_failed, "the state cannot be read");
  }
  if (!own.next_key.empty()) return;
  own.records.reset();
  std::erase_if(hashes_, [&own](const auto& kept) { return kept.index == own.point.index; });
  if (hashes_.size() == hashes_kept) hashes_.erase(hashes_.begin());
  hashes_.push_back({own.point.index, own.point.term, own.sum.hash()});
}

/// Only the replies of one poll count together: an earlier one may be of a state that was replaced.
void compared_replica::evaluate(const hash_replies& replies, clock::time_point now) {
  auto& own = *round_->own;
  const auto any = [&replies](hash_progress progress) {
    return std::ranges::any_of(replies,
                               [=](const auto& r) { return r.second.progress == progress; });
  };
  if (round_->is_check && !own.is_at_compare_entry && any(hash_progress::passed)) {
    return propose(now);
  }
  const auto age = now - own.begun_at;
  const bool waits =
      any(hash_progress::reading) || (any(hash_progress::behind) && age < lag_timeout);
  // As when a restarted replica replays an old entry. A check reads on, which verifies checksums.
  if (!waits && !any(hash_progress::done) && !round_->is_check && round_->callers.empty()) {
    return round_.reset();
  }
  if (waits || own.records) {
    constexpr std::chrono::milliseconds pause_min{50};
    constexpr std::chrono::seconds pause_max{1};
    own.poll_at = now + std::clamp<clock::duration>(age, pause_min, pause_max);
    return;
  }
  const auto members = entry_->monitor()->facts().members;
  collected_hashes found{io_.self, {hashes_.back(), entry_->copied_at()}, members};
  for (const auto& [node, r] : replies) {
    if (r.progress == hash_progress::needs_data) found.awaiting_data = node;
    if (r.progress != hash_progress::done || !members.contains(node)) continue;
    found.others.push_back({node, {{own.point.index, r.term, r.hash}, r.copied_at}});
  }
  if (!members.contains(io_.self)) return fail(error_code::no_leader, "this node is not a member");
  record_verdict(*entry_, found, same_at_);
  if (found.are_voters_equal()) same_at_ = found.own.content.index;
  finish(found);
}

void compared_replica::finish(const comparison_result& outcome) {
  const auto ended = std::exchange(round_, nullptr);
  for (const auto& done : ended->callers) done(outcome);
}

void compared_replica::fail(error_code code, const std::string& why) {
  finish(raft::unexpected(error{code, "group '" + entry_->name() + "': " + why, {}}));
}

bool compared_replica::awaits_entry() const {
  return !round_->own || round_->own->point.index < round_->index_min;
}

}  // namespace troupe::groups
