#include "durable/testing/explore/plan_guide.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

namespace troupe::durable::explorer {
namespace {

constexpr std::size_t leads_per_event_max = 8;
/// The rarest of this many random events is chosen, so the others still get their turn.
constexpr int compared_events = 8;
constexpr std::uint32_t racing_calls_max = 4;
constexpr std::uint32_t earlier_actions_max = 8;

std::ptrdiff_t index_below(raft::chance& random, std::size_t size) {
  return random.below(static_cast<std::uint32_t>(size));
}

/// Adds calls at the same moment as one of the last calls. Half of them have the same message.
void add_racing_calls(std::vector<action>& start, const std::vector<action>& calls,
                      raft::chance& random) {
  auto at = std::ssize(start) - 1;
  while (at > 0 && (start[at].kind != action_kind::call || random.below(3) == 0)) --at;
  std::vector<action> alike;
  std::ranges::copy_if(calls, std::back_inserter(alike), [&](const action& one) {
    return one.type == start[at].type && one.message == start[at].message;
  });
  for (auto left = random.below(racing_calls_max + 1); left > 0 && !calls.empty(); --left) {
    const auto& from = alike.empty() || random.below(2) == 0 ? calls : alike;
    start.insert(start.begin() + at + 1, from[index_below(random, from.size())])->delay_ms = 0;
  }
}

}  // namespace

void plan_guide::learn(const std::vector<action>& actions, const coverage& covered) {
  const auto kept = std::make_shared<const std::vector<action>>(actions);
  std::set<std::uint64_t> counted;
  for (const auto& [combination, place] : covered.reached()) {
    auto& [runs, leads] = events_[place.event];
    if (counted.insert(place.event).second) ++runs;
    const bool is_new = reached_.insert(combination).second;
    if (!is_new || place.actions == 0 || (!leads.empty() && leads.back().actions == kept)) continue;
    if (leads.size() == leads_per_event_max) leads.erase(leads.begin());
    leads.push_back({kept, std::min(place.actions, actions.size())});
  }
}

const plan_guide::lead* plan_guide::rare_lead(raft::chance& random) const {
  const event_record* rarest = nullptr;
  for (int i = 0; i < compared_events && !events_.empty(); ++i) {
    const auto& one = std::next(events_.begin(), index_below(random, events_.size()))->second;
    if (!one.leads.empty() && (rarest == nullptr || one.runs < rarest->runs)) rarest = &one;
  }
  return rarest == nullptr ? nullptr : &rarest->leads[index_below(random, rarest->leads.size())];
}

std::vector<action> plan_guide::vary(std::vector<action> fresh, raft::chance& random,
                                     int actions_max) const {
  const auto* const chosen = rare_lead(random);
  if (chosen == nullptr) return fresh;
  const auto& base = *chosen->actions;
  std::vector<action> calls;
  for (const auto* all : {&base, &std::as_const(fresh)}) {
    std::ranges::copy_if(*all, std::back_inserter(calls),
                         [](const action& one) { return one.kind == action_kind::call; });
  }
  std::vector plan(base.begin(), base.begin() + static_cast<std::ptrdiff_t>(chosen->begun));
  // A race may need more state, such as a second order, or a fault that is announced before it.
  for (auto left = random.below(earlier_actions_max + 1); left > 0; --left) {
    const auto& from = calls.empty() || random.below(4) == 0 ? fresh : calls;
    const auto at = index_below(random, plan.size());
    plan.insert(plan.begin() + at, from[index_below(random, from.size())]);
  }
  const auto before_race = plan.size();
  add_racing_calls(plan, calls, random);
  // Some of the fresh actions must fit, to show the consequences.
  const auto size_max = static_cast<std::size_t>(actions_max);
  for (auto left = before_race; left > 1 && plan.size() > size_max - (size_max / 10); --left) {
    plan.erase(plan.begin() + index_below(random, left - 1));
  }
  std::ranges::move(fresh, std::back_inserter(plan));
  const auto is_upgrade = [](const action& one) { return one.kind == action_kind::upgrade; };
  if (const auto first = std::ranges::find_if(plan, is_upgrade); first != plan.end()) {
    plan.erase(std::remove_if(first + 1, plan.end(), is_upgrade), plan.end());
  }
  plan.resize(std::min(plan.size(), size_max));
  return plan;
}

}  // namespace troupe::durable::explorer
