#include "durable/testing/explore/plan_generator.hpp"

#include <algorithm>
#include <array>
#include <iterator>

#include "durable/encoding/json.hpp"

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
  plan_generator(const scenario& declared, raft::chance& random, int nodes)
      : declared_(declared), random_(random), nodes_(static_cast<std::uint32_t>(nodes)) {
    for (const auto& source : declared.calls) sources_.insert(sources_.end(), weight(), &source);
    if (sources_.empty() && !declared.calls.empty()) sources_.push_back(&any_of(declared.calls));
    if (!sources_.empty()) kinds_.assign(12 + random_.below(36), action_kind::call);
    using enum action_kind;
    for (const auto kind : {crash, isolate, pause, outage}) {
      if (random_.below(3) == 0) kinds_.push_back(kind);
    }
    for (const auto kind : {wait, stall}) kinds_.insert(kinds_.end(), weight(), kind);
    for (const auto kind : {effect_late, effect_slow, effect_error, effect_lost, effect_repeat}) {
      if (!declared.last().effects.empty()) kinds_.insert(kinds_.end(), weight() / 2, kind);
    }
    if (!declared.failing_effects.empty()) kinds_.insert(kinds_.end(), weight(), effect_reject);
    if (kinds_.empty()) kinds_.push_back(wait);
    delay_ms_max_ = any_of(std::array<std::uint32_t, 4>{30, 300, 3'000, 10'000});
  }

  std::vector<action> actions(std::uint32_t count_max) {
    std::vector<action> all(count_max - random_.below(count_max - count_max / 8));
    const auto count = static_cast<std::uint32_t>(all.size());
    const bool upgrades = declared_.programs.size() > 1 && random_.below(4) != 0;
    const auto upgrade_at = upgrades ? random_.below(count) : count;
    for (std::uint32_t i = 0; i < count; ++i) {
      // A wait ends just before a timer, so a call at that moment races with it.
      const bool races = i > 0 && all[i - 1].kind == action_kind::wait && !sources_.empty();
      const auto kind = races ? action_kind::call : any_of(kinds_);
      all[i] = make(i == upgrade_at ? action_kind::upgrade : kind);
      if (races) all[i].delay_ms = 0;
    }
    return all;
  }

 private:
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
    const auto shards = declared_.first().shard_count;
    using enum action_kind;
    if (kind == call) {
      fill_call(made);
    } else if (kind == wait) {
      made.index = random_.below(64);
      made.amount = spread(0, std::min(delay_ms_max_, 1'000U));
    } else if (kind == upgrade) {
      made.amount = spread(10, 3'000);
    } else if (kind == stall) {
      made.index = random_.below(shards);
      made.amount = spread(20, slowness_ms_max);
    } else if (kind <= outage) {
      if (kind != outage && random_.below(3) == 0) made.node = 1 + random_.below(nodes_);
      if (kind != outage && made.node == 0) made.index = random_.below(shards);
      made.amount = spread(200, node_fault_ms_max);
    } else if (kind == effect_reject) {
      made.type = any_of(declared_.failing_effects);
    } else {
      made.type = any_of(declared_.last().effects).first;
      const bool counts = kind == effect_error || kind == effect_lost;
      made.amount = counts ? spread(1, failed_attempts_max) : spread(50, slowness_ms_max);
    }
    return made;
  }

  void fill_call(action& made) {
    const auto& source = *any_of(sources_);
    const bool collides = random_.below(2) == 0 && std::ranges::count(source.keys, last_key_) > 0;
    if (!collides) last_key_ = any_of(source.keys);
    made.type = source.actor_type;
    made.key = last_key_;
    const auto to = declared_.receiver_of(source.actor_type, *source.message);
    made.message = to.handler;

    const auto unfit = [&](const std::string& why) {
      return misuse{"may_call: a message " + made.message + " does not fit in a plan: " + why};
    };
    const auto message = source.make();
    if (message.failure.code != error_code::ok) throw unfit(message.failure.message);
    const auto& described = to.app->schema;
    const auto& type = described.actors.at(made.type).handlers.at(made.message).message;
    auto json = value_to_json(described, type, message.bytes);
    if (!json) throw unfit(json.error().message);
    const auto again = value_from_json(described, type, *json);
    if (!again || *again != message.bytes) {
      throw unfit("JSON cannot hold one of its values, such as NaN or invalid UTF-8");
    }
    made.json = *std::move(json);
  }

  const scenario& declared_;
  raft::chance& random_;
  std::uint32_t nodes_;
  // Each appears as often as its weight.
  std::vector<const call_source*> sources_;
  std::vector<action_kind> kinds_;
  std::uint32_t delay_ms_max_ = 0;
  std::string last_key_;
};

}  // namespace

std::vector<action> generate_actions(const scenario& declared, raft::chance& random, int nodes,
                                     int actions_max) {
  return plan_generator(declared, random, nodes).actions(static_cast<std::uint32_t>(actions_max));
}

}  // namespace troupe::durable::explorer
