// The commands of an exploration. The search runs here, and asks the SDK for each trial.
#include <stdexcept>

#include "apps/simulator/session.hpp"

namespace troupe::simulated {

using durable::explorer::trial_order;
using durable::explorer::trial_result;

session::json session::explore(const json& command) {
  json outcome{{"passed", true}};
  try {
    auto& options = exploring_.emplace(exploration{}).options;
    const auto read = [&](const char* name, auto& into) { into = command.value(name, into); };
    read("seeds", options.seeds);
    read("first_seed", options.first_seed.value);
    read("actions", options.actions);
    read("nodes", options.nodes);
    read("timer_runs", options.timer_runs);
    read("handlers_max", options.handlers_max);
    read("allow_dead_letters", options.allow_dead_letters);
    read("allow_stuck_workflows", options.allow_stuck_workflows);
    read("directory", options.directory);
    options.horizon =
        std::chrono::milliseconds(command.value("horizon_ms", options.horizon.count()));
    durable::explorer::search(command.at("name"), options, command.value("plan", ""),
                              [this](trial_order order) { return run_trial(std::move(order)); });
  } catch (const testing::failure& e) {
    outcome = {{"report", e.what()}};
  } catch (const std::exception& e) {
    outcome = {{"error", e.what()}};
  }
  stop_cluster();
  exploring_.reset();
  return outcome;
}

std::unique_ptr<trial_result> session::run_trial(trial_order order) {
  auto result = std::make_unique<trial_result>();
  result->used = std::move(order.given);
  reply({{"trial", {{"seed", result->used.seed}, {"is_reported", order.is_reported}}}});
  exploring_->order = std::move(order);
  exploring_->result = result.get();
  const auto verdict = serve_until("verdict");
  for (const auto& line : verdict.value("log", json::array())) note(line);
  stop_cluster();
  if (verdict.contains("misuse")) throw durable::explorer::misuse{verdict.at("misuse")};
  if (!result->failure && verdict.contains("what")) {
    result->failure = {verdict.at("what"), verdict.value("detail", "")};
  }
  return result;
}

session::json session::begin_plan(const json& command) {
  auto& [options, steps, handlers, order, result] = *exploring_;
  raft::chance random(result->used.seed, node_id{200});
  durable::explorer::plan_space space{
      .effects = {steps.begin(), steps.end()},
      .failing_effects = command.value("may_fail", std::vector<std::string>()),
      .handlers = {handlers.begin(), handlers.end()},
      .nodes = static_cast<std::uint32_t>(cluster().members().size()),
      .shards = command.value("shards", 1U),
      .may_upgrade = command.value("may_upgrade", false),
      .has_workers = true};
  for (const auto& source : command.at("calls")) {
    const std::vector<std::string> bodies = source.at("bodies");
    const auto pick = [bodies, &random] {
      return bodies[random.below(static_cast<std::uint32_t>(bodies.size()))];
    };
    space.calls.push_back({source.at("type"), source.at("keys"), source.at("name"), pick});
    if (bodies.empty() || space.calls.back().keys.empty()) {
      throw std::invalid_argument("a call needs at least one key and one body");
    }
  }
  if (order.choose) result->used.actions = order.choose(space, random);
  try {
    trial_.emplace(*cluster_, *skipper_, command.at("app"), space, options, *result,
                   [this](json event) { emit(std::move(event)); });
  } catch (const durable::explorer::misuse& e) {
    throw std::invalid_argument(e.message);
  }
  return json::object();
}

void session::note(const json& line) {
  if (!exploring_) return;
  auto& result = *exploring_->result;
  const std::string kind = line.value("kind", "");
  durable::explorer::timeline::line shown{line.value("actor", ""), line.value("name", ""),
                                          line.value("detail", "")};
  result.events.add([shown] { return shown; });
  if (kind != "handler" && kind != "step") return;
  const auto name = shown.subject.substr(0, shown.subject.find('/')) + '.' + shown.name;
  if (kind == "step") {
    exploring_->steps.insert(shown.name);
  } else {
    exploring_->handlers.insert(name);
  }
  result.covered.note(shown.subject, name + ' ' + line.value("outcome", ""));
  const auto handlers_max = exploring_->options.handlers_max;
  if (++result.handlers <= handlers_max || !trial_) return;
  trial_->fail({"never drains", "it ran more than " + std::to_string(handlers_max) +
                                    " handlers and steps (the option handlers_max)"});
}

}  // namespace troupe::simulated
