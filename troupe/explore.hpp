// explore: searches simulated runs of an app for one that breaks an invariant, shrinks it and
// explains it (docs/reference/explorer.md). Independent of test frameworks; link troupe::testing.
//
//     troupe::testing::explore("stock", shop, [](troupe::testing::trial& t) {
//       t.may_call<order>({"o-1", "o-2"}, [&] { return place{"nut", t.number(1, 5)}; });
//       t.may_call<order>({"o-1", "o-2"}, cancel{});
//       t.always<stock>("never negative", [](const stock& s) { return s.free >= 0; });
//       t.run();
//       for (const auto& [key, o] : t.actors<order>()) t.check("settled", o.phase != "open", key);
//     });
#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "durable/testing/explore/scenario.hpp"
#include "troupe/simulation.hpp"

namespace troupe::durable::explorer {
class trial_run;
}

namespace troupe::testing {

struct explore_options {
  int seeds = 1000;  ///< how many runs to try
  random_seed first_seed{};
  int actions = 50;  ///< at most, in one plan: 1 to 10,000
  int nodes = 3;     ///< 1 to 9
  /// Time passes only for timers that are due within this period.
  std::chrono::milliseconds horizon = std::chrono::days{90};
  /// At the end, time passes for this many timers of each actor. The rest count as repeating.
  int timer_runs = 30;
  /// A run with more handlers fails, because the app does not drain.
  int handlers_max = 5000;
  bool allow_dead_letters = false;
  bool allow_stuck_workflows = false;
  std::string directory{};  ///< for plan files; by default the current one
};

/// A generated call.
template <class Message, class Result>
struct call_result {
  std::string key;
  Message message;
  outcome<Result> result;
};

/// One run. Declare what may happen, call run(), and then check the outcome.
class trial {
 public:
  /// Internal.
  explicit trial(durable::explorer::trial_run& own) : own_(own) {}
  trial(const trial&) = delete;
  trial& operator=(const trial&) = delete;

  // Before run().

  /// Sends this command before the plan begins, without faults. The app handles all that follows
  /// from it, except for timers, before the next. A command that fails ends the exploration.
  template <class Actor, class Message>
  void set_up(std::string key, const Message& message) {
    const auto& type = durable::type_of<Message>();
    declare("set_up").preparations.push_back(
        {{std::string(Actor::troupe_name()), std::move(key)},
         &type,
         durable::encode_message(type, std::addressof(message))});
  }
  /// Lets the plan call actors or workflows with these keys. `source` is a message, or a function
  /// that returns one and may use number() and pick().
  template <class Actor, class Source>
  void may_call(std::vector<std::string> keys, Source source) {
    if constexpr (std::is_invocable_v<Source&>) {
      using message = std::remove_cvref_t<std::invoke_result_t<Source&>>;
      auto make = [source = std::move(source)]() mutable {
        const message& made = source();
        return durable::encode_message(durable::type_of<message>(), std::addressof(made));
      };
      declare("may_call")
          .calls.push_back({std::string(Actor::troupe_name()), std::move(keys),
                            &durable::type_of<message>(), std::move(make)});
    } else {
      may_call<Actor>(std::move(keys), [source = std::move(source)] { return source; });
    }
  }
  /// Like simulation::stub(). It may capture the test's local variables by reference.
  template <class Request, class Handler>
  void stub(Handler handler) {
    declare("stub").stubs.push_back(durable::define_stub<Request>(std::move(handler)));
  }
  /// Lets the plan fail effects of this type permanently, without running their stub.
  template <class Request>
  void may_fail() {
    declare("may_fail").failing_effects.emplace(Request::troupe_name());
  }
  /// Lets the plan upgrade the nodes to this version, one after the other.
  void may_upgrade(const app& next);
  /// `holds(actor)` or `holds(key, actor)` must be true after every handler that stores an actor of
  /// this type, while a version with this C++ type is active.
  template <class Actor, class Predicate>
  void always(std::string name, Predicate holds) {
    auto check_state = [holds = std::move(holds)]([[maybe_unused]] const std::string& key,
                                                  std::string_view state) mutable -> bool {
      const auto actor = durable::decode_or_fail<Actor>("the state", state);
      if constexpr (std::is_invocable_v<Predicate&, const Actor&>) {
        return holds(actor);
      } else {
        return holds(key, actor);
      }
    };
    declare("always").invariants.push_back(
        {std::move(name), &durable::type_of<Actor>(), std::move(check_state)});
  }

  // Random values, for the functions of may_call() and for stubs.

  /// Includes both bounds, and favours them.
  template <std::integral Number>
  [[nodiscard]] Number number(Number lowest, Number highest) {
    const auto first = static_cast<std::uint64_t>(lowest);
    const auto width = static_cast<std::uint64_t>(highest) - first;
    return static_cast<Number>(first + draw(lowest <= highest, width));
  }
  template <class T>
  [[nodiscard]] T pick(std::initializer_list<T> values) {
    return values.begin()[draw(values.size() > 0, values.size() - 1)];
  }

  /// Runs the plan, and lets the cluster heal and drain. If that fails, it leaves the test's
  /// function with a private exception, as does check().
  void run();

  // After run().

  /// The run fails unless `holds`. Keep `name` constant, and put keys and values into `detail`.
  void check(const std::string& name, bool holds, const std::string& detail = {});
  /// The stored actors of this type, by key.
  template <class Actor>
  [[nodiscard]] std::map<std::string, Actor> actors() const {
    std::map<std::string, Actor> all;
    for (const auto& [key, state] : states_of(durable::type_of<Actor>())) {
      all.emplace(key, durable::decode_or_fail<Actor>("the state", state));
    }
    return all;
  }
  /// The generated calls with this message, as call_result values in the order of sending.
  template <class Actor, class Message>
  [[nodiscard]] auto results() const {
    using value = typename troupe::ref<Actor>::template result_of<Message>;
    std::vector<call_result<Message, value>> all;
    for (const auto& c : calls_of(Actor::troupe_name(), durable::type_of<Message>())) {
      all.push_back({c.actor.key, durable::decode_or_fail<Message>("the message", c.message.bytes),
                     c.result ? durable::decode_value<value>(*c.result)
                              : outcome<value>(raft::unexpected(c.result.error()))});
    }
    return all;
  }
  /// Calls the drained app, as simulation::call() does: to read a table or a workflow's status.
  template <class Actor, class Message>
  [[nodiscard]] auto call(std::string key, const Message& message) {
    auto& cluster = drained();
    return cluster.call(cluster.ref<Actor>(std::move(key)), message);
  }

 private:
  durable::explorer::scenario& declare(std::string_view function);
  /// From 0 to `highest`.
  std::uint64_t draw(bool has_choice, std::uint64_t highest);
  [[nodiscard]] std::map<std::string, std::string> states_of(const durable::type_info& type) const;
  [[nodiscard]] std::vector<durable::explorer::finished_call> calls_of(
      std::string_view actor_type, const durable::type_info& message) const;
  [[nodiscard]] simulation& drained();

  durable::explorer::trial_run& own_;
};

/// Calls `test` for every run, so its local variables start afresh. If a run fails, it writes a
/// plan file and throws failure with the explanation. If TROUPE_PLAN names a plan file of the
/// exploration `name`, it runs only that plan.
void explore(const std::string& name, const app& tested, const std::function<void(trial&)>& test,
             const explore_options& options = {});

}  // namespace troupe::testing
