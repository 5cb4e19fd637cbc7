// Runs programs in the simulation of C++ apps, and carries out the actions of ../users.py.
//
// testing::explore() has no operator, and its stubs take no time. So this file uses the explorer's
// parts: the planner and the shrinker in search(), the node faults, and the simulation's hooks.
#include <algorithm>
#include <map>

#include "durable/encoding/json.hpp"
#include "durable/ownership.hpp"
#include "durable/testing/explore/node_faults.hpp"
#include "durable/testing/explore/search.hpp"
#include "durable/testing/simulated_cluster.hpp"
#include "durable/testing/simulation_hooks.hpp"
#include "tests/generated/cpp/interpreter.hpp"
#include "troupe/explore.hpp"

namespace troupe::generated {
namespace {

namespace explorer = durable::explorer;
using std::chrono::milliseconds;
using continuation = std::function<void(const json& result)>;

constexpr milliseconds slice{300};

json result_of(const error& failure) {
  return {{"error", {{"code", name_of(failure.code)}, {"reason", name_of(failure.reason)}}},
          {"message", failure.message}};
}

class stage final : public durable::simulation_hooks {
 public:
  stage(const json& program, std::uint64_t seed, int nodes = 3)
      : second_(app_of(program, 2, link_)),
        schema_(second_.definition().value()->schema),
        sim_(app_of(program, 1, link_),
             {.nodes = nodes, .seed = seed, .repeats = false, .hooks = this}) {
    link_.clock = [this] { return sim_.now().time_since_epoch().count(); };
  }

  bool fails(const explorer::plan& plan) {
    link_.ask("begin");
    try {
      sim_.run_for(slice);
      run_task("opening");
      for (const auto& next : plan.actions) follow(next);
      sim_.run_until([this] { return !is_busy(); }, std::chrono::minutes{10});
      run_task("ending");
    } catch (const testing::failure& e) {
      link_.ask("error", {{"text", e.what()}});
    }
    return link_.ask("verdict");
  }

  /// Runs one task, without a plan. Returns the simulation's failure, if it has one.
  std::string follow_script() {
    link_.ask("begin");
    try {
      sim_.run_for(slice);
      run_task("script");
    } catch (const testing::failure& e) {
      return e.what();
    }
    return {};
  }

  void committed(durable::committed_entry /*entry*/) override { idle_ = {}; }
  std::string diverged(durable::applier /*first*/,
                       const durable::committed_entry& /*later*/) override {
    return {};
  }
  [[nodiscard]] milliseconds stall_of(std::uint32_t /*shard*/) const override { return {}; }

  void attempt(durable::simulated_cluster& cluster,
               std::shared_ptr<const durable::app_definition> /*app*/,
               durable::effect_attempt effect,
               std::function<void(durable::attempt_result)> done) override {
    const auto sent = durable::decode_or_fail<service_request>("the effect", effect.request);
    const json served =
        link_.ask("attempt", {{"run", sent.run}, {"step", sent.step}, {"key", effect.key}});
    const std::string reply = served.at("reply");
    durable::attempt_result ended{.should_retry = reply == "error" || reply == "lost",
                                  .value = durable::encode_result_of([] {}).value(),
                                  .is_rejection = reply == "reject"};
    if (ended.should_retry || ended.is_rejection) ended.failure = {error_code::refused, reply, {}};
    if (reply == "unstorable") {  // as encode_result_of() reports it
      ended = {.failure = {error_code::too_large, reply, {}}, .is_rejection = true};
    }
    ++unfinished_;
    cluster.events().after(milliseconds(served.value("ms", 0)), [this, done, ended] {
      --unfinished_;
      done(ended);
    });
  }

 private:
  [[nodiscard]] bool is_busy() {
    return unfinished_ > 0 || faults_.is_active() || sim_.current_leader(0) == 0 ||
           sim_.current_leader(sim_.shards() - 1) == 0;
  }

  /// While nothing happens, the clocks jump by ever longer times.
  void pass(milliseconds time) {
    for (const auto end = sim_.now() + time; sim_.now() < end;) {
      idle_ += idle_ + slice;
      sim_.run_for(std::min<milliseconds>(slice, end - sim_.now()));
      if (is_busy()) idle_ = {};
      if (const auto jump = std::min(idle_, end - sim_.now()); jump > slice) {
        sim_.cluster().skip(jump);
      }
    }
    idle_ = {};
  }

  void follow(const explorer::action& next) {
    sim_.run_for(milliseconds(next.delay_ms));
    if (next.kind == explorer::action_kind::call) {
      const auto task = std::to_string(++orders_);
      const json command = json::parse(next.json).at("command");
      link_.ask("order", {{"task", task}, {"command", command}, {"key", next.key}});
      ++unfinished_;
      continue_task(task, nullptr);
    } else if (next.kind >= explorer::action_kind::crash) {
      link_.ask("crash");
      faults_.begin(next);
    } else {
      pass(milliseconds(next.amount));
    }
  }

  /// A plan's task runs in the background.
  void continue_task(const std::string& task, const json& result) {
    const json action = link_.ask("next", {{"task", task}, {"result", result}});
    if (action.is_null()) return static_cast<void>(--unfinished_);
    const auto proceed = [this, task](const json& next = {}) { continue_task(task, next); };
    if (action.at("do") != "wait") return perform(action, proceed);
    sim_.cluster().events().after(milliseconds(action.value("ms", 0)), proceed);
  }

  void run_task(const std::string& task) {
    for (json result;;) {
      const json action = link_.ask("next", {{"task", task}, {"result", result}});
      if (action.is_null()) return;
      result = nullptr;
      perform(action, [&](const json& next) { result = next; });
      sim_.run_until([&] { return !result.is_null(); }, std::chrono::minutes{1});
    }
  }

  void perform(const json& action, const continuation& done) {
    const std::string kind = action.value("route", action.at("do"));
    if (kind == "call") return call(action, done);
    if (kind == "all") return perform_all(action.at("actions"), done);
    if (kind == "dead-letters") {
      const auto from = action.at("query").value("from", std::uint64_t{0});
      return list_work(durable::dead_letters_query{.from = from}, done);
    }
    if (kind == "effects") return list_work(durable::effects_query{}, done);
    if (kind == "pause" || kind == "resume") {
      return control_type(kind == "pause", action.at("query").value("type", ""), done);
    }
    if (action.at("do") == "admin" && kind != "activate") {
      const json& query = action.at("query");
      return query.contains("id") ? control_item(kind, query.at("id"), done)
                                  : control_actor(kind, query, done);
    }
    if (kind == "activate" && action.at("query").at("version") > sim_.cluster().active_version()) {
      link_.ask("crash");
      faults_.upgrade(second_, slice.count());
      return sim_.cluster().events().after(slice * 10, [done] { done({{"value", nullptr}}); });
    }
    if (kind == "wait") pass(milliseconds(action.value("ms", 0)));
    if (kind == "fix") link_.is_fixed = true;
    done({{"value", nullptr}});
  }

  /// Starts the actions at once. There must be at least one.
  void perform_all(const json& actions, const continuation& done) {
    const auto results = std::make_shared<json::array_t>(actions.size());
    const auto missing = std::make_shared<std::size_t>(actions.size());
    for (std::size_t i = 0; i < actions.size(); ++i) {
      perform(actions.at(i), [results, missing, i, done](const json& one) {
        results->at(i) = one;
        if (--*missing == 0) done({{"value", *results}});
      });
    }
  }

  [[nodiscard]] json decoded(const durable::schema_type& type, std::string_view bytes) const {
    return json::parse(durable::value_to_json(schema_, type, bytes).value());
  }

  void call(const json& action, const continuation& done) {
    const durable::actor_address to{action.at("type"), action.at("key")};
    const std::string name = action.at("name");
    const auto& handlers = schema_.actors.at(to.type).handlers;
    const auto encoded = [&](const std::string& of, const json& value) {
      return durable::encoded_message{
          of, durable::value_from_json(schema_, handlers.at(of).message, value.dump()).value()};
    };
    auto sent = encoded(name, action.at("body"));
    if (action.contains("input")) {
      sent = durable::encode_start_signal(encoded("start", action.at("input")), sent);
    }
    if (action.contains("reuse")) {
      const auto report = [done](const outcome<durable::encoded_reading>& r) {
        done(r ? json{{"value", r->value == durable::encode_value(true)}} : result_of(r.error()));
      };
      return sim_.app_client()->call(to, durable::encode_start_again(sent),
                                     {.idempotency_key = action.value("reuse", "")}, report);
    }
    const auto& handler = handlers.at(name);
    const auto conclude = [this, &handler, done](const outcome<durable::encoded_reading>& r) {
      if (!r) return done(result_of(r.error()));
      done({{"value", handler.is_query ? decoded(handler.result, r->value) : json()}});
    };
    if (handler.is_query) return sim_.app_client()->query(to, sent, {}, conclude);
    sim_.app_client()->call(to, sent, {}, conclude);
  }

  void control_actor(const std::string& route, const json& query, const continuation& done) {
    using enum durable::actor_action;
    const std::map<std::string, durable::actor_action> routes{{"pause-actor", pause},
                                                              {"resume-actor", resume},
                                                              {"purge-actor", purge},
                                                              {"delete-actor", erase},
                                                              {"cancel-timer", cancel_timer},
                                                              {"delete-runs", erase},
                                                              {"terminate-runs", terminate_run},
                                                              {"retry-now-runs", retry_steps_now},
                                                              {"retry-runs", retry_run}};
    const durable::control_command command{
        routes.at(route), {query.at("type"), query.at("key")}, query.value("timer", "")};
    propose(durable::shard_of(schema_, command.actor, sim_.shards()), command, done);
  }

  /// In one shard after the other. An empty `type` stands for the app.
  void control_type(bool pauses, const std::string& type, const continuation& done, int shard = 0) {
    using enum durable::actor_action;
    const auto ending = type.empty() ? resume : resume_type;
    const auto proceed = [=, this](const json& last) {
      if (last.contains("error") || shard + 1 == sim_.shards()) return done(last);
      control_type(pauses, type, done, shard + 1);
    };
    propose(static_cast<std::uint32_t>(shard),
            durable::control_command{pauses ? pause_type : ending, {type}}, proceed);
  }

  /// For an effect or a dead letter.
  void control_item(const std::string& route, std::uint64_t id, const continuation& done) {
    const auto shard = durable::shard_of_id(id, sim_.shards());
    if (route == "cancel-effect") return propose(shard, durable::cancel_effect_command{id}, done);
    propose(shard, durable::resolve_command{id, route == "retry"}, done);
  }

  void propose(std::uint32_t shard, const durable::shard_command& command,
               const continuation& done) {
    const auto conclude = [done](const result& r) {
      if (!r) return done(result_of(r.error()));
      const auto reply = durable::decode_reply<durable::control_reply>(r->data.view());
      done({{"value", {{"count", reply ? reply->count : 0}}}});
    };
    sim_.shard_group(static_cast<int>(shard))
        .propose(shared_bytes(durable::encode(command)), {}, conclude);
  }

  /// Asks one shard after the other. The result's `next` is that of the last shard.
  void list_work(const durable::shard_query& query, const continuation& done, int shard = 0,
                 const json::array_t& earlier = {}) {
    const auto proceed = [=, this](const result& r) {
      if (!r) return done(result_of(r.error()));
      auto all = earlier;
      const auto page = durable::decode_reply<durable::work_reply>(r->data.view());
      for (const auto& one : page.value().items) all.push_back(describe(one));
      if (shard + 1 < sim_.shards()) return list_work(query, done, shard + 1, all);
      const json next = page.value().has_more ? json(page.value().next) : json();
      done({{"value", {{"items", all}, {"next", next}}}});
    };
    sim_.shard_group(shard).query(shared_bytes(durable::encode(query)), {}, proceed);
  }

  [[nodiscard]] json describe(const durable::work_item& one) const {
    const bool is_letter = one.reason.code != error_code::ok;
    json value;
    if (!is_letter && one.name.starts_with("request")) {  // others are the engine's own
      value = decoded(schema_.effects.at(one.name).request, one.payload);
    } else if (const auto handler = durable::find_public_handler(schema_, one.actor.type, one.name);
               handler && one.kind != durable::work_kind::effect) {  // not a step's failure
      value = decoded((*handler)->message, one.payload);
    }
    return {{"id", is_letter ? one.dead_letter_id : one.id},
            {"actor", {{"key", one.actor.key}}},
            {"sender", {{"key", one.sender.key}}},
            {"can_retry", one.can_retry},
            {"value", value}};
  }

  stage_link link_;
  int orders_ = 0;
  int unfinished_ = 0;  ///< attempts, and the plan's tasks
  milliseconds idle_{};
  const app second_;
  const durable::schema schema_;
  testing::simulation sim_;  ///< its events refer to the members above
  explorer::timeline unused_;
  explorer::node_faults faults_{sim_, unused_};
};

std::unique_ptr<explorer::trial_result> run_trial(const json& job, explorer::trial_order order) {
  const json& program = job.at("program");
  explorer::plan_space space{.shards = program.at("shards")};
  for (const json& command : program.at("commands")) {
    const auto body = [&command] { return json{{"command", command}}.dump(); };
    space.calls.push_back({"desk", job.at("keys"), "order", body});
  }
  auto tried = std::make_unique<explorer::trial_result>();
  auto& plan = tried->used = std::move(order.given);
  raft::chance random(plan.seed, raft::node_id{200});
  if (order.choose) plan.actions = order.choose(space, random);
  if (stage(program, plan.seed).fails(plan)) tried->failure = {"breaks the rules", ""};
  return tried;
}

/// Returns the explorer's report, if it has one.
std::string explore(const json& job) {
  if (job.contains("is_script")) return stage(job.at("program"), 1, 1).follow_script();
  const testing::explore_options options{.seeds = 1,
                                         .first_seed = job.at("program").value("seed", 0U),
                                         .actions = job.at("actions"),
                                         .directory = job.at("directory")};
  try {
    explorer::search("generated", options, job.at("plan"), std::bind_front(run_trial, job));
  } catch (const testing::failure& e) {
    return e.what();
  }
  return {};
}

}  // namespace
}  // namespace troupe::generated

int main() {
  troupe::generated::stage_link link;
  for (auto job = troupe::generated::stage_link::read();;) {
    job = link.ask("end", {{"report", troupe::generated::explore(job)}});
  }
}
