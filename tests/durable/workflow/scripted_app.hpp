// scripted_app: a simulated app with one workflow, whose function each test supplies. One type for
// all tests keeps them quick to compile.
#pragma once

#include <catch2/catch.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "codec/applied_level.hpp"
#include "durable/shard/shard.hpp"
#include "troupe/testing.hpp"
#include "troupe/workflow.hpp"

namespace troupe::workflow_test {

using namespace std::chrono_literals;
using Catch::Contains;

struct job {
  std::string text{};
  int count = 0;
  TROUPE_FIELDS(job, text, count)
};
struct note {
  std::string text{};
  TROUPE_FIELDS(note, text)
};
struct go {
  TROUPE_FIELDS(go)
};

/// An effect that returns its text, or `size` bytes. See scripted_cluster for the special texts.
struct echo {
  std::string text{};
  std::size_t size = 0;
  using result = std::string;
  TROUPE_FIELDS(echo, text, size)
};

using script = std::function<std::string(workflow&, const job&)>;

struct scripted {
  TROUPE_FIELDS(scripted)
  using signals = list<note, go>;
  static inline script body;
  static std::string run(workflow& w, const job& input) { return body(w, input); }
};

// The same workflow as 0.6.0 has declared it under its earlier rules.
// NOLINTBEGIN(bugprone-derived-method-shadowing-base-method): versions of the same type
struct interrupting : scripted {
  TROUPE_NAMED_FIELDS(interrupting, "scripted")
};
struct stopping : scripted {
  TROUPE_NAMED_FIELDS(stopping, "scripted")
};
// NOLINTEND(bugprone-derived-method-shadowing-base-method)

}  // namespace troupe::workflow_test

namespace troupe::durable {

template <>
inline actor_definition define_workflow<workflow_test::stopping>() {
  auto defined = define_workflow<workflow_test::scripted>();
  defined.handlers.erase(std::string(strict_rule_name));
  return defined;
}
template <>
inline actor_definition define_workflow<workflow_test::interrupting>() {
  auto defined = define_workflow<workflow_test::stopping>();
  defined.handlers.erase(std::string(stop_rule_name));
  return defined;
}

}  // namespace troupe::durable

namespace troupe::workflow_test {

struct add {
  int amount = 0;
  TROUPE_FIELDS(add, amount)
};
struct launch {
  TROUPE_FIELDS(launch)
};

struct tally {
  int total = 0;
  TROUPE_FIELDS(tally, total)
  using api = list<add, launch>;

  outcome<int> on(context& c, add m) {
    if (m.amount == 13 && c.version() < 2) throw std::logic_error("unlucky");
    if (m.amount < 0) return reject("negative");
    return total += m.amount;
  }
  static void on(context& c, launch /*m*/) {
    c.send<scripted>(c.key(), job{"launched"});
    c.send<scripted>(c.key(), note{"by an actor"});
    c.send<scripted>(c.key(), workflow::cancel{});
  }
};

struct send_at_exit {
  workflow& w;
  std::string key = "t";
  ~send_at_exit() { w.send<tally>(key, add{1}); }
};

/// By default, with the rule that a run can have at every level.
template <class Workflow = interrupting>
app scripted_app(const app_options& options = {}) {
  return app("jobs", options)
      .actors<tally>()
      .workflows<Workflow>()
      .template effect<echo>(
          [](const echo&, const attempt&) { return std::string(); },
          {.retry_delay_min = 200ms, .retry_delay_max = 200ms, .retry_period = 10s});
}

/// Applies each entry at the level that the variable has then.
struct shard_at_level : durable::shard {
  using shard::shard;
  reply apply(const command& entry, state_batch& batch) override {
    const codec::applying_at lowered(level);
    return shard::apply(entry, batch);
  }
  static inline feature_level level = feature_level::level_4;
};

inline testing::simulation_options at_level(int level, int nodes = 3) {
  shard_at_level::level = static_cast<feature_level>(level);
  return {.nodes = nodes, .make_shard = [](const auto& defined, const auto& on_commit, auto index) {
            return std::make_shared<shard_at_level>(defined, on_commit, durable::shard_limits{},
                                                    index);
          }};
}

/// Repeats the test, because each level has its own form of the journal, or its own rules.
inline testing::simulation_options at_each_level() {
  return at_level(GENERATE(3, 4, 5));
}

/// The echo of "declined" is rejected, and that of "permanent" throws a permanent_error.
struct scripted_cluster {
  /// Repeats the test with today's rules, and with those of the earliest stored runs.
  explicit scripted_cluster(script body)
      : scripted_cluster(std::move(body), GENERATE(3, 4, 5, 8)) {}
  scripted_cluster(script body, int level)
      : scripted_cluster(std::move(body), level == 8 ? scripted_app<scripted>() : scripted_app(),
                         at_level(level)) {}
  scripted_cluster(script body, const app& tested,
                   const testing::simulation_options& options = at_each_level())
      : sim(tested, options) {
    scripted::body = std::move(body);
    sim.stub<echo>([this](const echo& e, const attempt&) -> outcome<std::string> {
      if (down.contains(e.text)) throw std::runtime_error("the service is down");
      if (e.text == "declined") return reject("no funds");
      if (e.text == "permanent") throw permanent_error("no such card");
      return e.size == 0 ? e.text : std::string(e.size, 'x');
    });
  }

  template <class Message>
  void send(const Message& message) {
    const auto sent = sim.call(run, message);
    if (!sent) FAIL(sent.error().message);
  }
  template <class Message>
  std::string rejection_of(const Message& message) {
    const auto sent = sim.call(run, message);
    return sent ? "accepted" : sent.error().message;
  }
  workflow::status_of<scripted> status(const std::string& key = "r") {
    return sim.await(sim.ref<scripted>(key).status()).value();
  }
  durable::step_page steps(std::uint32_t from = 1) {
    return sim.call(run, workflow::steps{.from = from}).value();
  }
  /// Waits until the run is not running, and returns its phase with its result or error.
  std::string end(const std::string& key = "r") {
    const auto is_over = [](const durable::run_summary& s) {
      return !s.phase.empty() && s.phase != "running";
    };
    const auto last = sim.wait_until(sim.ref<scripted>(key), workflow::status{}, is_over, 2min);
    if (!last) return last.error().message;
    return last->phase + ": " + last->result.value_or(last->error);
  }
  std::string start_and_end(const job& input = {}) {
    send(input);
    return end();
  }
  /// The texts of the echoes that were attempted, in the order of their first attempts.
  std::string echoes() {
    std::string texts;
    for (const auto& one : sim.effects<echo>()) texts += one.request.text + ' ';
    return texts;
  }
  /// An operator's command. Returns its error.
  std::string control(durable::actor_action action, const std::string& key = "r") {
    const durable::shard_command command = durable::control_command{action, {"scripted", key}};
    const auto done = sim.await(sim.shard_group(0).propose(durable::encode(command)));
    return done ? "" : done.error().message;
  }
  int total() { return sim.call(sim.ref<tally>("t"), add{}).value(); }

  std::set<std::string> down;  ///< the echoes that throw, until their retries end after 10 s
  testing::simulation sim;
  ref<scripted> run = sim.ref<scripted>("r");
};

}  // namespace troupe::workflow_test
