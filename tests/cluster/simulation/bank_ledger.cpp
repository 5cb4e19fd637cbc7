#include "tests/cluster/simulation/bank_ledger.hpp"

#include <sstream>
#include <utility>

namespace troupe::simulated {

/// A command or message is "NAME UNITS", and then the groups that the units have yet to pass.
class bank_ledger::bank final : public processor {
 public:
  bank(bank_ledger& all, std::string name, raft::group_id id)
      : all_(all), name_(std::move(name)), id_(id) {}

  [[nodiscard]] std::string group() const override { return name_; }

  reply apply(const command& entry, state_batch& batch) override {
    auto& own = all_.accounts_[id_];
    // Only the first replica to apply an entry records it.
    is_first_ = entry.index > own.applied;
    if (is_first_) own.applied = entry.index;
    std::istringstream words{std::string(entry.data.view())};
    std::string name;
    std::int64_t units = 0;
    words >> name >> units;

    auto balance = balance_in(batch);
    if (!entry.sender.empty()) {
      if (is_first_ && !entry.is_returned) all_.note_arrival(name, id_);
      if (!entry.is_returned && units % rejected_units == 0) return reply::refused("unlucky");
      if (is_first_) all_.note_credit(name);
      balance += units;
    }
    if (!entry.is_returned && pass_on(name + '+', units, words, entry, batch)) balance -= units;
    batch.put("balance", std::to_string(balance));
    if (is_first_) own.balance = balance;
    return reply::ok();
  }

  [[nodiscard]] reply query(std::string_view /*request*/, const state_view& view) const override {
    return reply::ok(std::to_string(balance_in(view)));
  }

 private:
  static std::int64_t balance_in(const state_view& view) {
    return std::stoll(view.get("balance").value_or(std::to_string(initial_units)));
  }

  bool pass_on(const std::string& name, std::int64_t units, std::istream& route,
               const command& entry, state_batch& batch) {
    std::string to;
    std::string rest;
    route >> to >> rest;
    if (to.empty() || !batch.can_send(to)) return false;
    batch.send(to, name + ' ' + std::to_string(units) + ' ' + rest);
    if (!is_first_) return true;
    const auto open = all_.open_.find(to);
    all_.messages_[name] = {id_, entry.index,
                            open == all_.open_.end() ? raft::group_id{} : open->second, units};
    return true;
  }

  bank_ledger& all_;
  std::string name_;
  raft::group_id id_;
  bool is_first_ = false;
};

std::shared_ptr<processor> bank_ledger::make_processor(const std::string& group,
                                                       raft::group_id id) {
  accounts_.try_emplace(id);
  return std::make_shared<bank>(*this, group, id);
}

std::string bank_ledger::transfer(std::int64_t units, const std::string& to,
                                  const std::string& next) {
  return "t" + std::to_string(++transfers_) + ' ' + std::to_string(units) + ' ' + to + ' ' + next;
}

void bank_ledger::opened(const std::string& group, raft::group_id id) {
  open_[group] = id;
}

void bank_ledger::closing(const std::string& group) {
  accounts_[open_.at(group)].is_removed = true;
  open_.erase(group);
}

void bank_ledger::note_arrival(const std::string& name, raft::group_id receiver) {
  const auto found = messages_.find(name);
  if (found == messages_.end()) return fail_("message " + name + " was never sent");
  auto& sent = found->second;
  if (std::exchange(sent.has_arrived, true)) fail_("message " + name + " has arrived twice");
  if (!sent.meant_for.is_none() && sent.meant_for != receiver) {
    fail_("message " + name + " has reached a later group of its receiver's name");
  }
  auto& last = accounts_[receiver].last_received[sent.sender];
  if (std::exchange(last, sent.sent_at) > sent.sent_at) fail_("message " + name + " was overtaken");
}

void bank_ledger::note_credit(const std::string& name) {
  if (std::exchange(messages_[name].is_credited, true)) fail_(name + " was credited twice");
}

std::string bank_ledger::in_flight() const {
  for (const auto& [name, sent] : messages_) {
    if (sent.is_credited) continue;
    // A return ends with the group that it is for. A receiver that is being removed too returns a
    // message without applying it.
    const bool may_be_rejected =
        sent.has_arrived || sent.meant_for.is_none() || accounts_.at(sent.meant_for).is_removed;
    if (!may_be_rejected || !accounts_.at(sent.sender).is_removed) return name;
  }
  return {};
}

std::int64_t bank_ledger::expected_total() const {
  std::int64_t total = 0;
  for (const auto& [id, own] : accounts_) {
    total += initial_units - (own.is_removed ? own.balance : 0);
  }
  for (const auto& [name, sent] : messages_) total -= sent.is_credited ? 0 : sent.units;
  return total;
}

}  // namespace troupe::simulated
