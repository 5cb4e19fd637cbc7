// trial_run, and the functions of testing::trial.
#include "durable/testing/explore/trial_run.hpp"

#include <cstdlib>
#include <utility>

#include "durable/encoding/json.hpp"
#include "durable/testing/simulated_cluster.hpp"
#include "durable/workflow/replay.hpp"

namespace troupe::durable::explorer {
namespace {

constexpr raft::node_id plan_stream{200};
constexpr raft::node_id stub_stream{201};

struct cancellation_logging {
  cancellation_logging() = default;
  cancellation_logging(const cancellation_logging&) = delete;
  cancellation_logging& operator=(const cancellation_logging&) = delete;
  ~cancellation_logging() { logs_cancellations = was_on; }

  const bool was_on = std::exchange(logs_cancellations, true);
};

finding finding_of(const testing::failure& thrown) {
  std::string text = thrown.what();
  if (text.starts_with("seed ")) text.erase(0, text.find(": ") + 2);
  const bool diverges = dynamic_cast<const replica_divergence*>(&thrown) != nullptr;
  return {diverges ? "makes the replicas diverge" : "fails the simulation", std::move(text)};
}

std::string json_from(const call_source& source, const app_definition& app,
                      const std::string& handler) {
  const auto unfit = [&](const std::string& why) {
    return misuse{"may_call: a message " + handler + " does not fit in a plan: " + why};
  };
  const auto message = source.make();
  if (message.failure.code != error_code::ok) throw unfit(message.failure.message);
  const auto& described = app.schema;
  const auto& type = described.actors.at(source.actor_type).handlers.at(handler).message;
  auto json = value_to_json(described, type, message.bytes);
  if (!json) throw unfit(json.error().message);
  const auto again = value_from_json(described, type, *json);
  if (!again || *again != message.bytes) {
    throw unfit("JSON cannot hold one of its values, such as NaN or invalid UTF-8");
  }
  return *std::move(json);
}

plan_space space_of(const scenario& declared, int nodes) {
  plan_space space{
      .failing_effects = {declared.failing_effects.begin(), declared.failing_effects.end()},
      .nodes = static_cast<std::uint32_t>(nodes),
      .shards = declared.first().shard_count,
      .may_upgrade = declared.programs.size() > 1};
  for (const auto& [name, effect] : declared.last().effects) space.effects.push_back(name);
  for (const auto& source : declared.calls) {
    const auto to = declared.receiver_of(source.actor_type, *source.message);
    space.calls.push_back({source.actor_type, source.keys, to.handler,
                           [&source, to] { return json_from(source, *to.app, to.handler); }});
  }
  return space;
}

}  // namespace

trial_run::trial_run(const exploration& shared, trial_order order)
    : shared_(shared),
      order_(std::move(order)),
      declared_{{shared.tested}},
      random_(order_.given.seed, stub_stream) {
  used = std::move(order_.given);
  try {
    testing::trial own(*this);
    shared.test(own);
  } catch (const has_failed&) {
    // It is recorded.
  } catch (const testing::failure& e) {
    if (!run_) throw misuse{e.what()};
    fail(finding_of(e));
  } catch (const std::exception& e) {
    if (!run_) throw misuse{std::string("the test threw before its run began: ") + e.what()};
    fail({"makes the test throw", e.what()});
  }
  if (!run_) throw misuse{"the test must call trial::run()"};
  failure = run_->monitor().failure();
  handlers = run_->monitor().handlers();
  covered = run_->monitor().covered();
}

void trial_run::run() {
  if (run_) throw misuse{"the test must call trial::run() only once"};
  declared_.check();
  if (order_.choose) {
    // Stubs must get the same numbers when the plan is given.
    const auto for_stubs = std::exchange(random_, raft::chance(used.seed, plan_stream));
    used.actions = order_.choose(space_of(declared_, shared_.options.nodes), random_);
    random_ = for_stubs;
  }
  run_.emplace(declared_, shared_.options, events);
  try {
    run_->run(used);
  } catch (const testing::failure& e) {
    fail(finding_of(e));
  }
  if (run_->monitor().failure()) throw has_failed{};
  has_drained_ = true;
}

plan_run& trial_run::finished(std::string_view function) {
  if (!has_drained_) throw misuse{"call " + std::string(function) + "() after trial::run()"};
  return *run_;
}

void trial_run::fail(finding found) {
  run_->monitor().fail(std::move(found));
}

}  // namespace troupe::durable::explorer

namespace troupe::testing {

void explore(const std::string& name, const app& tested, const std::function<void(trial&)>& test,
             const explore_options& options) {
  namespace explorer = durable::explorer;
  explorer::exploration shared{nullptr, test, options};
  const explorer::cancellation_logging logging;
  const char* const path = std::getenv("TROUPE_PLAN");
  explorer::search(name, options, path == nullptr ? "" : path, [&](explorer::trial_order order) {
    if (!shared.tested) shared.tested = std::make_shared<const explorer::program>(tested);
    return std::make_unique<explorer::trial_run>(shared, std::move(order));
  });
}

durable::explorer::scenario& trial::declare(std::string_view function) {
  if (own_.run_) {
    throw durable::explorer::misuse{"call " + std::string(function) + "() before trial::run()"};
  }
  return own_.declared_;
}

void trial::may_upgrade(const app& next) {
  auto& programs = declare("may_upgrade").programs;
  if (programs.size() > 1) throw durable::explorer::misuse{"call may_upgrade() only once"};
  programs.push_back(std::make_shared<const durable::explorer::program>(next));
}

std::uint64_t trial::draw(bool has_choice, std::uint64_t highest) {
  if (!has_choice) throw durable::explorer::misuse{"number() or pick() has no value to choose"};
  auto& random = own_.random_;
  if (highest > 8 && random.below(4) == 0) return random.below(2) == 0 ? 0 : highest;
  return highest == UINT64_MAX ? random.draw() : random.draw() % (highest + 1);
}

void trial::run() {
  own_.run();
}

void trial::check(const std::string& name, bool holds, const std::string& detail) {
  if (!own_.run_) throw durable::explorer::misuse{"call check() in a stub, or after trial::run()"};
  if (holds) return;
  own_.fail({"breaks \"" + name + '"', detail});
  // In a stub, the run ends with the current event.
  if (own_.has_drained_) throw durable::explorer::trial_run::has_failed{};
}

std::map<std::string, std::string> trial::states_of(const durable::type_info& type) const {
  const auto& all = own_.finished("actors").monitor().states();
  own_.declared_.check_actor(type);
  std::map<std::string, std::string> found;
  for (const auto& [actor, state] : all) {
    if (actor.type == type.name) found.emplace(actor.key, state);
  }
  return found;
}

std::vector<durable::explorer::finished_call> trial::calls_of(
    std::string_view actor_type, const durable::type_info& message) const {
  auto found = own_.finished("results").calls();
  const auto handler = own_.declared_.receiver_of(actor_type, message).handler;
  std::erase_if(found, [&](const auto& one) {
    return one.actor.type != actor_type || one.message.name != handler;
  });
  return found;
}

simulation& trial::drained() {
  return own_.finished("call").sim();
}

}  // namespace troupe::testing
