// What a core wants done, and what storage says became of it.
#include <algorithm>
#include <utility>

#include "raft/core.hpp"
#include "raft/invariant.hpp"

namespace troupe::raft {

void core::send(node_id to, message_body body) {
  out_.messages.push_back({options_.self, to, hard_.term, std::move(body)});
}

void core::promise(node_id to, raft::term at, message_body body) {
  auto& where = is_all_durable() ? out_.messages : replies_;
  where.push_back({options_.self, to, at, std::move(body)});
}

// Several appends of one leader, answered in one output, need one answer: acceptance is cumulative.
void core::accept(node_id leader, log_index matched) {
  if (!replies_.empty()) {
    auto& newest = replies_.back();
    auto* before = std::get_if<append_response>(&newest.body);
    if (before != nullptr && before->accepted && newest.to == leader && newest.term == hard_.term) {
      before->matched = std::max(before->matched, matched);
      return;
    }
  }
  append_response r;
  r.accepted = true;
  r.matched = matched;
  promise(leader, hard_.term, r);
}

bool core::has_unstarted_write() const {
  return hard_ != written_hard_ || log_.has_unwritten() || installing_ || !replies_.empty();
}

bool core::has_output() const {
  return !out_.empty() || has_unstarted_write() || soft_ != told_soft_ || wants_read_round() ||
         (!is_apply_fetch_pending_ && log_.can_hand_out());
}

output core::take_output() {
  if (wants_read_round()) {
    start_read_round(*leading());
  }
  hand_out_committed(out_);
  if (has_unstarted_write()) {
    start_write(out_);
  }
  if (soft_ != told_soft_) {
    told_soft_ = soft_;
    out_.soft = soft_;
  }
  ++output_epoch_;
  return std::exchange(out_, output{});
}

void core::start_write(output& out) {
  issued_ = write_sequence{issued_.value() + 1};
  auto& w = out.write.emplace();
  w.sequence = issued_;
  if (hard_ != written_hard_) {
    w.hard = hard_;
    written_hard_ = hard_;
    hard_writes_.push_back({issued_, hard_});
  }
  w.snapshot = std::exchange(installing_, std::nullopt);
  w.entries = log_.start_write(issued_);
  w.replies = std::exchange(replies_, {});
}

void core::hand_out_committed(output& out) {
  // Entries that were fetched for this output go first; the rest follows in the next.
  if (is_apply_fetch_pending_ || !out.committed.empty() || !log_.can_hand_out()) {
    return;
  }
  const log_index first = next(log_.applying());
  if (log_.is_cached(first)) {
    out.committed = log_.hand_out(log_.apply_budget());
    return;
  }
  is_apply_fetch_pending_ = true;
  out.fetches.push_back({.purpose = fetch_purpose::apply,
                         .to = {},
                         .first = first,
                         .last = std::min(log_.appliable(), previous(log_.cached_from())),
                         .bytes_max = log_.apply_budget()});
}

void core::log_stable(write_sequence sequence) {
  RAFT_CHECK(sequence <= issued_, "storage reported a write that was never issued");
  if (sequence <= durable_) {
    return;
  }
  durable_ = sequence;
  log_.finish_writes(sequence);
  hard_state hard;
  while (!hard_writes_.empty() && hard_writes_.front().sequence <= sequence) {
    hard = hard_writes_.front().hard;
    hard_writes_.pop_front();
  }
  if (auto* c = std::get_if<candidate_state>(&role_)) {
    // Our own vote is a promise like any other: it counts once it cannot be forgotten.
    if (hard == hard_) {
      c->answers.record(options_.self, true);
      count_votes();
    }
  } else if (auto* l = leading()) {
    const auto before = log_.commit();
    if (advance_commit(*l)) {
      announce_commit(*l, before);
      after_commit();
    }
  }
}

// A follower's replies travel inside the write, so it needs the notice only to apply entries that
// are committed but not yet durable here. A leader also needs it if its own log would complete a
// majority. Until then it waits for a follower's response, which is an input.
bool core::awaits_storage() const {
  if (issued_ == durable_) {
    return false;
  }
  if (const auto* l = std::get_if<leader_state>(&role_)) {
    const auto once_stable = agreed<log_index>(peers(), [this, l](node_id id) {
      return id == options_.self ? log_.last() : match_of(*l, id);
    });
    if (once_stable > log_.commit()) {
      return true;
    }
  } else if (!std::holds_alternative<follower_state>(role_)) {
    return true;
  }
  return log_.commit() > log_.stable();
}

}  // namespace troupe::raft
