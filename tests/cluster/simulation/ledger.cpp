#include "tests/cluster/simulation/ledger.hpp"

#include <sstream>
#include <utility>

namespace troupe::simulated {

class ledger::counter final : public processor {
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
    view.scan({}, {}, [&](std::string_view text, std::string_view times) {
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

 private:
  ledger& all_;
  std::string name_;
  raft::group_id id_;
};

std::shared_ptr<processor> ledger::make_processor(const std::string& group, raft::group_id id) {
  if (!replicas_[id].is_retired) {
    const auto before = std::exchange(groups_[group].id, id);
    if (!before.is_none() && before != id) fail_("split: " + group + " was created twice");
  }
  return std::make_shared<counter>(*this, group, id);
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
