// workflow: a function that may wait for days and survives any failover. See
// docs/concepts/workflows.md.
//
//     struct reminder {
//       TROUPE_FIELDS(reminder)
//       using signals = troupe::list<paid>;
//
//       static bool run(troupe::workflow& w, const invoice& due) {
//         if (w.signal<paid>().get_for(std::chrono::days{14})) return true;
//         w.effect(mail{due.customer}).get();
//         return false;
//       }
//     };
//
//     troupe::app("billing").workflows<reminder>().effect<mail>(send_mail);
//
// The function runs again from its start whenever a wait can end, and gets the recorded results of
// its earlier steps. It must therefore be deterministic, like any handler. A wait without a result
// leaves the function by a private exception, so destructors run each time. A wait in a destructor
// or another noexcept function makes the run stuck.
//
// A destructor's steps are ignored at a wait without a result, at restart(), and if an exception
// makes the run stuck. After a wait in a noexcept function, or an endless loop around
// `catch (...)`, local variables are not destroyed.
//
// An exception has no stack trace, so add context with std::throw_with_nested. The status and the
// steps of a stuck run then show a line for each cause. The errors that your code receives have no
// such lines, because programs may compare their text; the causes of a permanent_error or a
// step_failed appear only in the node's log.
#pragma once

#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "actors/watched_future.hpp"
#include "durable/workflow/define_workflow.hpp"
#include "troupe/actor.hpp"
#include "troupe/actors_of.hpp"

namespace troupe::durable {

class replay;

/// A virtual base, because a stored run of 0.6.0 may get an error that is both a step_failed and a
/// run_cancelled, and `catch (const std::exception&)` must catch that too.
class run_error : public std::runtime_error {
 protected:
  run_error() : std::runtime_error(std::string(cancelled_error)) {}
};

}  // namespace troupe::durable

namespace troupe {

/// A call or effect was rejected, or a child has failed and is undone. If nothing catches it, the
/// run is undone and fails. The workflow may throw it too.
class step_failed : public virtual durable::run_error {
 public:
  // These set the text themselves, because a derived class constructs the virtual base.
  explicit step_failed(const std::string& why) {
    std::runtime_error::operator=(std::runtime_error(why));
  }
  step_failed(const step_failed& other) noexcept : run_error(other) {
    std::runtime_error::operator=(other);
  }
  step_failed& operator=(const step_failed&) = default;
  ~step_failed() override = default;
};

/// After the run was cancelled, every wait throws it, except those for shielded steps and for steps
/// that were in flight. The run is then undone and fails, even if the function catches it.
class run_cancelled : public virtual durable::run_error {};

/// An effect has reached a limit on retries that the program has set, and may or may not have run.
/// If nothing catches it, the run is stuck, and `resume` retries the effect with the same key.
class step_uncertain : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// At most `max` effects with this name and key are in progress at once, across the whole app.
/// With `per`, it is a rate instead: at most `max` of them begin within any period of that length.
/// With app::shard_per_tenant(), each tenant has its own count.
/// Changing a limit needs no new version. `troupectl app cancel-effect` returns the permit of an
/// effect that hangs.
///
///     w.effect(send_mail{to}, {.name = "mail", .max = 100, .key = tenant, .per = 1min});
struct step_limit {
  std::string name{};
  int max = 1;        ///< 1 to 1,000,000
  std::string key{};  ///< such as a tenant
  /// Up to 31 days; 0 is no rate.
  std::chrono::milliseconds per{};
};

/// The actor type that keeps the permits of limits. Add it with app::actors() to use a step_limit.
struct step_limits {
  TROUPE_NAMED_FIELDS(step_limits, "troupe_limit")
};

/// @cond
template <>
durable::actor_definition durable::define_actor<step_limits>();
/// @endcond

/// A step of any result type. If it ends with neither a result nor a rejection, as when a called
/// handler throws, the run is stuck, and no wait throws.
/// Cheap to copy, and valid only inside the workflow's function.
class any_step {
 public:
  /// Internal.
  any_step(durable::replay& replay, std::uint32_t number) : replay_(&replay), number_(number) {}

  friend bool operator==(const any_step&, const any_step&) = default;

  /// Gives up on an effect, at the next wait without a result or the end of the function. It gets
  /// no further attempt, and a running one sees attempt::is_cancelled(). get() still gives its real
  /// outcome, or step_failed if it never began. If it may have run and the function does not get
  /// its value, it is undone even if the run completes. No repair repeats it. The call has no
  /// effect if the run gets stuck first, and makes the run stuck on any other step than an effect.
  ///
  ///     const auto room = w.effect(reserve{guest}).undo(release{guest});
  ///     if (!room.get_for(std::chrono::minutes{1})) room.cancel();
  void cancel() const;

 protected:
  void wait() const;
  [[nodiscard]] bool wait_for(durable::any_duration time) const;
  void read(const durable::type_info& type, void* value) const;
  void add_undo(const durable::type_info* actor, std::string_view key,
                const durable::type_info& type, const void* message, bool is_cleanup) const;

 private:
  friend class workflow;

  durable::replay* replay_;
  std::uint32_t number_;
};

/// Something that has started, and will have a result of type T.
template <class T>
class step : public any_step {
 public:
  using any_step::any_step;

  // NOLINTBEGIN(modernize-use-nodiscard): the caller may already have the step
  /// Registers an effect that undoes this step, and returns this step. If the run fails or is
  /// cancelled, such effects run in reverse order after the function has ended. That includes a
  /// step whose outcome is unknown, but not one that was rejected. If such an effect does not
  /// succeed, the run is stuck. A child undoes itself, so this makes the run stuck on a child's
  /// step.
  template <class Request>
  step undo(const Request& request) const {
    add_undo(nullptr, {}, durable::type_of<Request>(), std::addressof(request), false);
    return *this;
  }
  /// Likewise with a call.
  template <class Actor, class Message>
  step undo(std::string_view key, const Message& message) const {
    static_assert(durable::accepts<Actor, Message>,
                  "troupe: add this message to the receiver's `api`, `internal` or `signals` list");
    add_undo(&durable::type_of<Actor>(), key, durable::type_of<Message>(), std::addressof(message),
             false);
    return *this;
  }
  /// Like undo(), but the effect also runs after the function has returned, and before a restart.
  ///
  ///     w.effect(lock{file}).cleanup(unlock{file}).get();
  template <class Request>
  step cleanup(const Request& request) const {
    add_undo(nullptr, {}, durable::type_of<Request>(), std::addressof(request), true);
    return *this;
  }
  /// Likewise with a call.
  template <class Actor, class Message>
  step cleanup(std::string_view key, const Message& message) const {
    static_assert(durable::accepts<Actor, Message>,
                  "troupe: add this message to the receiver's `api`, `internal` or `signals` list");
    add_undo(&durable::type_of<Actor>(), key, durable::type_of<Message>(), std::addressof(message),
             true);
    return *this;
  }
  // NOLINTEND(modernize-use-nodiscard)

  /// Waits for the result. Throws step_failed, step_uncertain or run_cancelled.
  T get() const {  // NOLINT(modernize-use-nodiscard): waiting is often all that is wanted
    wait();
    return value();
  }
  /// Like get(), but waits at most for `time`. Returns a std::optional<T>, or a bool for void. The
  /// step goes on after the deadline, and may be awaited again. If the function ends without its
  /// result, it is stopped and undone.
  [[nodiscard]] auto get_for(durable::any_duration time) const {
    const bool has_ended = wait_for(time);
    if constexpr (std::is_void_v<T>) {
      if (has_ended) value();
      return has_ended;
    } else {
      return has_ended ? std::optional<T>(std::in_place, value()) : std::optional<T>();
    }
  }

 private:
  [[nodiscard]] T value() const {
    if constexpr (std::is_void_v<T>) {
      read(durable::type_of<void>(), nullptr);
    } else {
      T decoded = T();
      read(durable::type_of<T>(), std::addressof(decoded));
      return decoded;
    }
  }
};

/// What a workflow's function can do. Steps start at once, so those that start before the first
/// wait run in parallel. A bad argument makes the run stuck, with an error that names it.
class workflow {
 public:
  // A run's messages, besides its input, which starts it, and its signals.
  using cancel = durable::cancel_run;
  using resume = durable::resume_run;
  using status = durable::get_run_status;  ///< a query; returns a status_of<Workflow>
  using steps = durable::get_run_steps;    ///< a query; returns a page of steps

  template <class Workflow>
  using status_of = durable::run_status<Workflow>;
  using event = durable::run_event;  ///< published at each change of phase
  /// `event`, with the further field `progress` if the workflow declares one.
  template <class Workflow>
  using event_of = durable::run_event_t<Workflow>;
  /// A workflow declares the type for set_progress() with
  /// `using progress = troupe::workflow::progress<T>;`.
  template <class T>
  using progress = durable::declared_progress<T>;

  /// Internal.
  explicit workflow(durable::replay& replay) : replay_(replay) {}
  workflow(const workflow&) = delete;
  workflow& operator=(const workflow&) = delete;

  /// For a library: the workflow whose function this thread is running, or null. Do not keep it.
  [[nodiscard]] static workflow* current();

  [[nodiscard]] const std::string& key() const;
  /// The app's active version when the run was started, restarted or resumed.
  [[nodiscard]] std::uint32_t version() const;
  /// When the latest result arrived that a wait has returned; at first, the start.
  [[nodiscard]] time_point now() const;
  /// The same sequence in every replay. It is predictable: do not use it for secrets.
  std::uint64_t random();
  /// Like context::log(), and silent during a replay.
  void log(std::string_view text);
  /// Whether the function has been here before, so that log() is silent. It is for logs and
  /// metrics: steps and results must not depend on it.
  [[nodiscard]] bool is_replaying() const;
  /// Stores up to 16 KiB of the declared type, which `status` returns and watchers get. It is not
  /// a step, and only the last value before the run waits or ends counts. Declaring the type needs
  /// a new version, and until that is active this does nothing. A later change of the calls needs a
  /// test of version(), because all replicas must store the same.
  template <class T>
  void set_progress(const T& value) {
    set_progress(durable::type_of<T>(), std::addressof(value));
  }
  /// Whether the journal is 80% full. Sends, signals and deadlines count as steps. After a step has
  /// reached the limit, 1,000 steps and 2 MiB are left. Then only sends, undo steps and shielded
  /// steps start, up to twice the limit.
  [[nodiscard]] bool should_restart();

  /// Calls `code`, and returns its result. A cancellation does not affect its steps and waits.
  template <class Code>
  decltype(auto) shielded(Code&& code) {
    const shield scope(replay_);
    return std::forward<Code>(code)();
  }

  /// Sends a message to an actor or run of this app, exactly once. The result is its handler's.
  /// The message may be a query, and for a run also a signal, `cancel` or `status`.
  template <class Actor, class Message>
  [[nodiscard]] step<durable::result_t<Actor, Message>> call(std::string_view key,
                                                             const Message& message) {
    return {replay_, post<Actor>(key, message, true)};
  }
  /// Like call(), without a result. If the receiver rejects the message, it is a dead letter.
  /// It does not throw run_cancelled, because a destructor may call it. If a cancellation keeps it
  /// from starting, the run fails, and until a wait has thrown no step starts, even in a shield.
  template <class Actor, class Message>
  void send(std::string_view key, const Message& message) {
    post<Actor>(key, message, false);
  }

  /// Runs the app's effect handler, at least once. To receive what that returns, declare
  /// `using result = T;` in the request. A new leader cannot know whether a pending effect has had
  /// an attempt. So its undo step then runs even if it is rejected or cancelled, and its retry
  /// period counts from its start unless it has `at_most_once`.
  template <class Request>
  [[nodiscard]] step<typename durable::effect_result_of<Request>::type> effect(
      const Request& request) {
    using result_type = typename durable::effect_result_of<Request>::type;
    return {replay_, start_effect(durable::type_of<Request>(), std::addressof(request),
                                  durable::type_of<result_type>(), nullptr)};
  }
  /// Likewise, but the effect waits for a permit. It keeps that until it has ended, unless the
  /// limit is a rate.
  template <class Request>
  [[nodiscard]] step<typename durable::effect_result_of<Request>::type> effect(
      const Request& request, const step_limit& limit) {
    using result_type = typename durable::effect_result_of<Request>::type;
    return {replay_, start_effect(durable::type_of<Request>(), std::addressof(request),
                                  durable::type_of<result_type>(), &limit)};
  }

  [[nodiscard]] step<void> sleep(durable::any_duration time);

  /// The first wait that returns this step consumes the oldest queued signal of that type.
  template <class Signal>
  [[nodiscard]] step<Signal> signal() {
    return {replay_, expect_signal(durable::type_of<Signal>())};
  }

  /// Starts a run of another workflow, or of this one. This run is stuck if the key is in use.
  /// It owns its child: if it is undone, so is the child, even after completing.
  template <class Workflow, class Input>
  [[nodiscard]] auto child(std::string_view key, const Input& input) {
    static_assert(durable::workflow_type<Workflow>,
                  "troupe: pass a workflow to child<>(); use call<>() for an actor");
    static_assert(std::is_same_v<Input, durable::run_input_t<Workflow>>,
                  "troupe: pass the input that the child's run() takes");
    return step<durable::run_result_t<Workflow>>(
        replay_, start_child(durable::type_of<Workflow>(), key, durable::type_of<Input>(),
                             std::addressof(input)));
  }

  /// Like child(), but the new run belongs to no other, and the step ends once it has started.
  /// Use result_of() for its result.
  template <class Workflow, class Input>
  step<void> detached_child(std::string_view key, const Input& input) {
    static_assert(durable::workflow_type<Workflow>,
                  "troupe: pass a workflow to detached_child<>(); use call<>() for an actor");
    static_assert(std::is_same_v<Input, durable::run_input_t<Workflow>>,
                  "troupe: pass the input that the child's run() takes");
    return {replay_, detach(durable::type_of<Workflow>(), key, durable::type_of<Input>(),
                            std::addressof(input))};
  }

  /// The result of another run, once that has ended. The step fails if that run fails, and this
  /// run is stuck if it does not exist. A cancellation ends the wait, and does not reach that run.
  /// It keeps waiting while that run is stuck or restarts. Up to 10,000 steps may await one run.
  template <class Workflow>
  [[nodiscard]] auto result_of(std::string_view key) {
    static_assert(durable::workflow_type<Workflow>,
                  "troupe: pass a workflow to result_of<>(); use call<>() for an actor");
    return step<durable::run_result_t<Workflow>>(replay_,
                                                 await_run(durable::type_of<Workflow>(), key));
  }

  /// Waits until one of the steps has ended, well or badly, and returns the one that ended first.
  /// It is a step<T> if all are; otherwise compare it with ==. The others go on, and are stopped
  /// and undone if the function ends without their results.
  template <class T, class... Others>
  auto race(const step<T>& first, const step<Others>&... others) {
    using winner = std::conditional_t<(std::is_same_v<T, Others> && ...), step<T>, any_step>;
    return winner(replay_, first_of({first.number_, others.number_...}));
  }
  template <class T>
  step<T> race(const std::vector<step<T>>& candidates) {
    std::vector<std::uint32_t> numbers;
    numbers.reserve(candidates.size());
    for (const auto& one : candidates) numbers.push_back(one.number_);
    return {replay_, first_of(numbers)};
  }

  /// Runs the function again with this input, an empty journal and the active version. Queued
  /// signals and a pending cancellation are kept. Results of unfinished steps are ignored.
  /// Cleanup steps run first, as after a return, and undo steps are then forgotten. Throws
  /// run_cancelled where a new step would.
  ///
  /// It waits for children, and for effects that are cancelled or have no permit yet. Other effects
  /// continue outside the new journal, until they end or the run is cancelled, terminated or
  /// deleted. One that a cancellation leaves uncertain becomes a dead letter.
  template <class Input>
  [[noreturn]] void restart(const Input& input) {
    restart_with(durable::type_of<Input>(), std::addressof(input));
  }

 private:
  /// @cond
  struct shield {
    explicit shield(durable::replay& shielded);
    shield(const shield&) = delete;
    shield& operator=(const shield&) = delete;
    ~shield();
    durable::replay& replay;
  };
  /// @endcond

  template <class Actor, class Message>
  std::uint32_t post(std::string_view key, const Message& message, bool wants_response) {
    static_assert(durable::accepts<Actor, Message>,
                  "troupe: add this message to the receiver's `api`, `internal` or `signals` list");
    return post(durable::type_of<Actor>(), key, durable::type_of<Message>(),
                std::addressof(message), wants_response);
  }
  std::uint32_t post(const durable::type_info& actor, std::string_view key,
                     const durable::type_info& type, const void* message, bool wants_response);
  std::uint32_t start_child(const durable::type_info& child, std::string_view key,
                            const durable::type_info& type, const void* input);
  std::uint32_t detach(const durable::type_info& child, std::string_view key,
                       const durable::type_info& type, const void* input);
  std::uint32_t start_effect(const durable::type_info& type, const void* request,
                             const durable::type_info& returned, const step_limit* limit);
  std::uint32_t await_run(const durable::type_info& type, std::string_view key);
  void set_progress(const durable::type_info& type, const void* value);
  std::uint32_t expect_signal(const durable::type_info& type);
  std::uint32_t first_of(const std::vector<std::uint32_t>& numbers);
  [[noreturn]] void restart_with(const durable::type_info& type, const void* input);

  durable::replay& replay_;
};

/// A handle for one run. It also has the functions of an actor's ref, with their errors.
template <durable::workflow_type Workflow>
class ref<Workflow> : public ref<durable::run_actor<Workflow>> {
 public:
  using ref<durable::run_actor<Workflow>>::ref;
  using result_type = durable::run_result_t<Workflow>;

  /// Returns whether a run has begun. A repeat with the same input changes nothing, and another
  /// input is rejected.
  [[nodiscard]] std::future<outcome<bool>> start(const durable::run_input_t<Workflow>& input,
                                                 const call_options& options = {}) const {
    return this->call_start(this->encode(input), options);
  }
  /// Like start(), but replaces a run that has ended. It is rejected while an effect of that run is
  /// pending. An unfinished child keeps its key, which makes the new run stuck.
  [[nodiscard]] std::future<outcome<bool>> start_again(const durable::run_input_t<Workflow>& input,
                                                       const call_options& options = {}) const {
    return this->call_start(durable::encode_start_again(this->encode(input)), options);
  }
  /// Like start(), and also signals the run, in one command. A finished run rejects it.
  template <class Signal>
  [[nodiscard]] std::future<outcome<bool>> start_and_signal(
      const durable::run_input_t<Workflow>& input, const Signal& queued,
      const call_options& options = {}) const {
    return this->call_start(encode_both(input, queued), options);
  }
  /// Like start_and_signal(), but replaces a run that has ended.
  template <class Signal>
  [[nodiscard]] std::future<outcome<bool>> start_again_and_signal(
      const durable::run_input_t<Workflow>& input, const Signal& queued,
      const call_options& options = {}) const {
    return this->call_start(durable::encode_start_again(encode_both(input, queued)), options);
  }
  /// This and the next two are rejected before the start and after the end, except for cancelling
  /// a failed run whose steps still run.
  template <class Signal>
  [[nodiscard]] std::future<outcome<void>> signal(const Signal& queued,
                                                  const call_options& options = {}) const {
    if constexpr (durable::is_listed<Signal, typename durable::signals_of<Workflow>::type>) {
      return this->call(queued, options);
    } else {
      static_assert(durable::never<Signal>, "troupe: add this struct to the workflow's `signals`");
      return {};
    }
  }
  [[nodiscard]] std::future<outcome<void>> cancel(const call_options& options = {}) const {
    return this->call(workflow::cancel{}, options);
  }
  /// Retries a stuck run. Read status() to see whether it is stuck again.
  [[nodiscard]] std::future<outcome<void>> resume(const call_options& options = {}) const {
    return this->call(workflow::resume{}, options);
  }
  [[nodiscard]] std::future<outcome<workflow::status_of<Workflow>>> status(
      const call_options& options = {}) const {
    return this->call(workflow::status{}, options);
  }

  /// Waits until the run has completed or failed, also while it is stuck or not yet started.
  /// Errors: refused, with the error of a failed run, or with the reason run_not_found if the run
  /// is deleted meanwhile; read_timed_out after `timeout`.
  [[nodiscard]] std::future<outcome<result_type>> result(durable::any_duration timeout) const {
    return watched_future::of<outcome<result_type>>([&](const auto& done) {
      this->wait_until(
          workflow::status{},
          [has_existed = false](const durable::run_summary& now) mutable {
            const bool is_deleted =
                std::exchange(has_existed, !now.phase.empty()) && now.phase.empty();
            return is_deleted || durable::run_phase::is_final(now.phase);
          },
          timeout,
          [done](outcome<workflow::status_of<Workflow>> ended) {
            done(result_in(std::move(ended)));
          });
    });
  }

 private:
  template <class Signal>
  durable::encoded_message encode_both(const durable::run_input_t<Workflow>& input,
                                       const Signal& queued) const {
    if constexpr (durable::is_listed<Signal, typename durable::signals_of<Workflow>::type>) {
      return durable::encode_start_signal(this->encode(input), this->encode(queued));
    } else {
      static_cast<void>(signal(queued));  // which reports the mistake
      return {};
    }
  }

  static outcome<result_type> result_in(outcome<workflow::status_of<Workflow>> ended) {
    if (!ended) return raft::unexpected(std::move(ended).error());
    if (ended->phase.empty()) {
      return raft::unexpected(
          error{error_code::refused, "the run was deleted", {}, error_reason::run_not_found});
    }
    if (ended->phase == durable::run_phase::failed) {
      return raft::unexpected(
          error{error_code::refused, ended->error, {}, error_reason::run_failed});
    }
    if constexpr (std::is_void_v<result_type>) {
      return {};
    } else if constexpr (durable::is_instance<result_type, std::optional>) {
      return std::move(ended->result);
    } else {
      return std::move(ended->result).value_or(result_type());
    }
  }
};

/// Finds runs by key prefix and by `phase`. Their states have `phase`, `version` and `error`.
template <durable::workflow_type Workflow>
class actors_of<Workflow> : public actors_of<durable::run_actor<Workflow>> {
 public:
  using actors_of<durable::run_actor<Workflow>>::actors_of;
};

}  // namespace troupe
