#include "tests/cluster/simulation/ledger.hpp"

#include <sstream>
#include <utility>

namespace troupe::simulated {

class ledger::counter : public processor {
 public:
  counter(ledger& all, std::string name, raft::group_id id)
      : all_(all), name_(std::move(name)), id_(id) {}

  [[nodiscard]] std::string group() const override { return name_; }

  reply apply(const command& entry, state_batch& batch) override {
    const std::string text(entry.data.view());
    if (all_.replicas_[id_].applied.try_emplace(entry.index, text).first->second != text) {
      all_.fail_("split: replicas of " + name_ + " differ at index " + to_string(entry.index));
    }
    batch.put(text, batch.get(text).value_or("") + "+");
    return reply::ok();
  }

  /// E.g. "w1+ w4++ " if w4 was applied twice.
  [[nodiscard]] reply query(std::string_view /*request*/, const state_view& view) const override {
    std::string counts;
    view.scan("w", {}, [&](std::string_view text, std::string_view times) {
      counts.append(text).append(times).append(" ");
      return true;
    });
    return reply::ok(counts);
  }

  void member_changed(const member_state& now) override {
    if (!now.is_leader) return;
    if (all_.replicas_[id_].leaders.try_emplace(now.term, now.node).first->second != now.node) {
      all_.fail_("split: " + name_ + " has two leaders in term " + to_string(now.term));
    }
  }

 protected:
  ledger& all_;
  std::string name_;
  raft::group_id id_;
};

class ledger::timed_counter final : public counter, public timed {
 public:
  using counter::counter;

  reply apply(const command& entry, state_batch& batch) override {
    using namespace std::chrono_literals;
    check_time(entry);
    const auto due = entry.time + (entry.index.value() % 4 == 0 ? 48h : 700ms);
    batch.put("due/" + std::to_string(due.time_since_epoch().count()), {});
    return counter::apply(entry, batch);
  }

  [[nodiscard]] std::optional<time_point> next_due(const state_view& view) const override {
    std::optional<time_point> due;
    view.scan("due/", {}, [&](std::string_view key, std::string_view /*empty*/) {
      due.emplace(std::chrono::milliseconds(std::stoll(std::string(key.substr(4)))));
      return false;
    });
    return due;
  }

  /// Only one at a time, so that some expiries leave work behind.
  void expire(const command& entry, state_batch& batch) override {
    check_time(entry);
    const auto due = next_due(batch);
    if (!due || *due > entry.time) return all_.fail_(name_ + " has an expiry with nothing due");
    batch.erase("due/" + std::to_string(due->time_since_epoch().count()));
  }

  [[nodiscard]] reply query(std::string_view request, const state_view& view) const override {
    if (request != "due") return counter::query(request, view);
    const auto due = next_due(view);
    return reply::ok(due ? std::to_string(due->time_since_epoch().count()) : "");
  }

 private:
  void check_time(const command& entry) {
    auto& times = all_.replicas_[id_].times;
    const auto at = times.try_emplace(entry.index, entry.time).first;
    const auto what = "the time of " + name_ + " at index " + to_string(entry.index);
    if (at->second != entry.time) all_.fail_("split: replicas differ in " + what);
    if (entry.time == time_point{}) all_.fail_(what + " is missing");
    if (entry.time > all_.now() + time_error_max) all_.fail_(what + " is ahead");
    if (at != times.begin() && std::prev(at)->second > entry.time) all_.fail_(what + " goes back");
  }
};

std::shared_ptr<processor> ledger::make_processor(const std::string& group, raft::group_id id) {
  if (!replicas_[id].is_retired) {
    const auto before = std::exchange(groups_[group].id, id);
    if (!before.is_none() && before != id) fail_("split: " + group + " was created twice");
  }
  if (now && group.starts_with("tenant:")) return std::make_shared<timed_counter>(*this, group, id);
  return std::make_shared<counter>(*this, group, id);
}

raft::log_index ledger::last_command(raft::group_id id) {
  const auto& applied = replicas_[id].applied;
  return applied.empty() ? raft::log_index{} : applied.rbegin()->first;
}

void ledger::check_read(raft::group_id id, const response& read) {
  for (const auto& [index, text] : replicas_[id].applied) {
    if (index > read.index || read.data.view().find(text + "+") != std::string_view::npos) continue;
    fail_("a query has read index " + to_string(read.index) + ", but misses " + text);
  }
}

void ledger::forget(const std::string& group) {
  replicas_.erase(groups_[group].id);
  groups_.erase(group);
}

void ledger::retire(const std::string& group, raft::group_id id) {
  replicas_[id].is_retired = true;
  groups_.erase(group);
}

std::string ledger::begin_write(const std::string& group) {
  auto text = "w" + std::to_string(++writes_);
  groups_[group].writes[text] = error_code::outcome_unknown;
  return text;
}

void ledger::end_write(const std::string& group, const std::string& command,
                       const result& outcome) {
  groups_[group].writes[command] = outcome ? error_code::ok : outcome.error().code;
}

void ledger::compare(const std::string& group, std::string_view counts) {
  std::istringstream applied{std::string(counts)};
  for (std::string count; applied >> count;) {
    if (groups_[group].writes.contains(count.substr(0, count.find('+')))) continue;
    fail_(count.append(" is in ").append(group).append(", but was sent before its removal"));
  }
  for (const auto& [text, code] : groups_[group].writes) {
    const auto write = std::string(text).append(" to ").append(group);
    const bool is_applied = counts.find(text + "+") != std::string_view::npos;
    if (counts.find(text + "++") != std::string_view::npos) fail_(write + " was applied twice");
    if (code == error_code::ok && !is_applied) fail_("lost write: " + write + " was acknowledged");
    if (code != error_code::ok && code != error_code::outcome_unknown && is_applied) {
      fail_(write + " was applied, but failed with " + std::string(name_of(code)));
    }
  }
}

}  // namespace troupe::simulated
