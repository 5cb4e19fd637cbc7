#include "durable/testing/explore/plan_generator.hpp"

#include <algorithm>
#include <array>
#include <iterator>

namespace troupe::durable::explorer {
namespace {

constexpr std::uint32_t node_fault_ms_max = 8'000;
constexpr std::uint32_t slowness_ms_max = 3'600'000;
/// With the default retry delays, these take about half an hour.
constexpr std::uint32_t failed_attempts_max = 12;

/// Each seed leaves out some kinds of action and favours others, because an even mix rarely
/// produces the same few actions in a row (Groce et al., "Swarm Testing", 2012).
class plan_generator {
 public:
  plan_generator(const plan_space& space, raft::chance& random) : space_(space), random_(random) {
    for (const auto& source : space.calls) sources_.insert(sources_.end(), weight(), &source);
    if (sources_.empty() && !space.calls.empty()) sources_.push_back(&any_of(space.calls));
    if (!sources_.empty()) kinds_.assign(12 + random_.below(36), action_kind::call);
    using enum action_kind;
    for (const auto kind : {crash, isolate, space.has_workers ? pause_worker : pause, outage}) {
      if (random_.below(3) == 0) kinds_.push_back(kind);
    }
    for (const auto kind : {wait, space.has_workers ? kill_worker : stall}) {
      kinds_.insert(kinds_.end(), weight(), kind);
    }
    for (const auto kind : {effect_late, effect_slow, effect_error, effect_lost, effect_repeat}) {
      if (!space.effects.empty() || applies_to_handlers(kind)) {
        kinds_.insert(kinds_.end(), weight() / 2, kind);
      }
    }
    if (!space.failing_effects.empty()) kinds_.insert(kinds_.end(), weight(), effect_reject);
    if (kinds_.empty()) kinds_.push_back(wait);
    delay_ms_max_ = any_of(std::array<std::uint32_t, 4>{30, 300, 3'000, 10'000});
    twin_one_in_ = any_of(std::array<std::uint32_t, 4>{0, 1, 2, 4});
  }

  std::vector<action> actions(std::uint32_t count_max) {
    std::vector<action> all(count_max - random_.below(count_max - count_max / 8));
    const auto count = static_cast<std::uint32_t>(all.size());
    const bool upgrades = space_.may_upgrade && random_.below(4) != 0;
    const auto upgrade_at = upgrades ? random_.below(count) : count;
    for (std::uint32_t i = 0; i < count; ++i) {
      if (i > 0 && i != upgrade_at && gets_twin(all[i - 1])) {
        all[i] = make_twin();
        continue;
      }
      // A wait ends just before a timer, so a call at that moment races with it.
      const bool races = i > 0 && all[i - 1].kind == action_kind::wait && !sources_.empty();
      const auto kind = races ? action_kind::call : any_of(kinds_);
      all[i] = make(i == upgrade_at ? action_kind::upgrade : kind);
      if (races) all[i].delay_ms = 0;
    }
    return all;
  }

 private:
  [[nodiscard]] bool applies_to_handlers(action_kind kind) const {
    return !space_.handlers.empty() &&
           (kind == action_kind::effect_late || kind == action_kind::effect_repeat);
  }

  /// A *twin* is a second call at the same moment, mostly with the same message. It has no twin.
  bool gets_twin(const action& last) {
    return last.kind == action_kind::call && last.delay_ms != 0 && twin_one_in_ != 0 &&
           random_.below(twin_one_in_) == 0;
  }

  action make_twin() {
    action made;
    const bool is_alike = random_.below(3) != 0;
    if (is_alike) last_key_.clear();
    fill_call(made, is_alike ? *last_source_ : *any_of(sources_));
    return made;
  }

  std::uint32_t weight() { return any_of(std::array<std::uint32_t, 4>{0, 1, 2, 4}); }

  template <class Range>
  const typename Range::value_type& any_of(const Range& all) {
    return *std::next(all.begin(), random_.below(static_cast<std::uint32_t>(all.size())));
  }

  /// Each order of magnitude is about equally likely.
  std::uint32_t spread(std::uint32_t lowest, std::uint32_t highest) {
    std::uint32_t halvings = 0;
    while ((highest >> (halvings + 1)) > lowest) ++halvings;
    const auto top = highest >> random_.below(halvings + 1);
    return top - random_.below(top - std::max(lowest, top / 2) + 1);
  }

  action make(action_kind kind) {
    action made{.kind = kind, .delay_ms = spread(0, delay_ms_max_)};
    const auto shards = space_.shards;
    // The clocks cannot jump while a worker holds a turn.
    const auto slowest_ms = space_.has_workers ? node_fault_ms_max : slowness_ms_max;
    using enum action_kind;
    if (kind == call) {
      fill_call(made, *any_of(sources_));
    } else if (kind == wait) {
      made.index = random_.below(64);
      made.amount = spread(0, std::min(delay_ms_max_, 1'000U));
    } else if (kind == upgrade) {
      made.amount = spread(10, 3'000);
    } else if (kind == stall) {
      made.index = random_.below(shards);
      made.amount = spread(20, slowness_ms_max);
    } else if (kind == kill_worker || kind == pause_worker) {
      made.amount = spread(200, (kind == pause_worker ? 2 : 1) * node_fault_ms_max);
    } else if (kind <= outage) {
      if (kind != outage && random_.below(3) == 0) made.node = 1 + random_.below(space_.nodes);
      if (kind != outage && made.node == 0) made.index = random_.below(shards);
      made.amount = spread(200, node_fault_ms_max);
    } else if (kind == effect_reject) {
      made.type = any_of(space_.failing_effects);
    } else {
      const bool is_handler =
          applies_to_handlers(kind) && (space_.effects.empty() || random_.below(2) == 0);
      made.type = any_of(is_handler ? space_.handlers : space_.effects);
      const bool counts = kind == effect_error || kind == effect_lost;
      made.amount = counts ? spread(1, failed_attempts_max) : spread(50, slowest_ms);
    }
    return made;
  }

  void fill_call(action& made, const plan_space::call& source) {
    last_source_ = &source;
    const bool collides = random_.below(2) == 0 && std::ranges::count(source.keys, last_key_) > 0;
    if (!collides) last_key_ = any_of(source.keys);
    made.type = source.type;
    made.key = last_key_;
    made.message = source.message;
    made.json = source.make_json();
  }

  const plan_space& space_;
  raft::chance& random_;
  // Each appears as often as its weight.
  std::vector<const plan_space::call*> sources_;
  std::vector<action_kind> kinds_;
  std::uint32_t delay_ms_max_ = 0;
  std::uint32_t twin_one_in_ = 0;  ///< 0: never
  const plan_space::call* last_source_ = nullptr;
  std::string last_key_;
};

}  // namespace

std::vector<action> generate_actions(const plan_space& space, raft::chance& random,
                                     int actions_max) {
  return plan_generator(space, random).actions(static_cast<std::uint32_t>(actions_max));
}

}  // namespace troupe::durable::explorer
