#include "http/actors/run_operations.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "durable/encoding/value_reader.hpp"
#include "durable/workflow/live_schema.hpp"
#include "durable/workflow/messages.hpp"
#include "http/actors/run_search.hpp"

namespace troupe::http {
namespace {

constexpr std::size_t run_commands_in_flight_max = 32;
constexpr std::size_t run_failure_kinds_max = 20;

/// The runs for which the command has failed in the same way.
struct run_failures {
  error why;
  std::string key;  ///< of the first
  std::uint64_t count = 0;
};

/// So that the same reason reads the same for all runs.
std::string without_run_name(std::string message, const durable::actor_address& run) {
  const auto name = "run " + run.type + '/' + durable::printable(run.key);
  return message.starts_with(name) ? message.replace(0, name.size(), "the run") : message;
}

durable::shard_command command_for_run(run_operation operation, const durable::actor_address& run,
                                       const durable::hosted_app& app, const std::string& user,
                                       bool reaches_finished, const std::string& idempotency_key) {
  using action = durable::actor_action;
  const auto control = [&](action wanted, const char* timer) {
    return durable::control_command{wanted, run, timer, idempotency_key};
  };
  if (operation == run_operation::terminate) {
    return control(action::terminate_run, reaches_finished ? "" : "unfinished");
  }
  if (operation == run_operation::retry) return control(action::retry_run, "");
  if (operation == run_operation::retry_now) return control(action::retry_steps_now, "");
  if (operation == run_operation::erase) return control(action::erase, "");
  // A run on an SDK's own engine gets the call once a worker runs.
  return durable::call_command{.actor = run,
                               .name = operation == run_operation::cancel ? "cancel" : "resume",
                               .message = std::string(durable::encoded_defaults),
                               .caller = user,
                               .idempotency_key = idempotency_key,
                               .is_async = app.definition().has_workers};
}

/// Sends the command to the runs of one page, in order. A rejection does not stop it, but any other
/// failure does, as does the end of its time. Used only on the connection's strand.
class run_batch : public std::enable_shared_from_this<run_batch> {
 public:
  using clock = std::chrono::steady_clock;

  run_batch(exchange_ptr call, app_ptr app, run_operation operation, run_filter filter,
            std::string idempotency_key, std::chrono::milliseconds timeout)
      : call_(std::move(call)),
        app_(std::move(app)),
        operation_(operation),
        filter_(std::move(filter)),
        idempotency_key_(std::move(idempotency_key)),
        last_send_(clock::now() + timeout / 2),
        deadline_(clock::now() + timeout) {}

  void start(run_page page) {
    page_ = std::move(page);
    proceed();
  }

 private:
  [[nodiscard]] bool is_call() const {
    return operation_ == run_operation::cancel || operation_ == run_operation::resume;
  }

  /// A finished run may have left children on purpose, so it must be named by its key or phase.
  [[nodiscard]] bool reaches_finished() const {
    return !filter_.key.empty() || durable::run_phase::is_final(filter_.phase);
  }

  /// Only the engine knows whether a failed run has left steps that a cancellation stops.
  [[nodiscard]] bool may_stop_steps(const found_run& found) const {
    return operation_ == run_operation::cancel && found.phase == durable::run_phase::failed &&
           (!app_->definition().has_workers ||
            durable::is_live_type(*app_->active_schema(0), filter_.type));
  }

  void proceed() {
    while (sent_ < page_.runs.size() && in_flight_ < run_commands_in_flight_max && !has_stopped_ &&
           (sent_ == 0 || clock::now() < last_send_)) {
      send(page_.runs[sent_++]);
    }
    if (in_flight_ == 0) call_->respond(filter_.key.empty() ? summary() : single_outcome());
  }

  void send(const found_run& found) {
    const durable::actor_address run{filter_.type, found.key};
    // A call that waits for a worker would count as a success.
    const bool needs_unfinished =
        is_call() ? !reaches_finished() || !may_stop_steps(found)
                  : operation_ == run_operation::terminate && !reaches_finished();
    if (needs_unfinished && durable::run_phase::is_final(found.phase)) {
      const auto name = "run " + run.type + '/' + durable::printable(run.key);
      return note_failure(run, {error_code::refused,
                                name + " has already " + found.phase,
                                {},
                                error_reason::run_finished});
    }
    propose_options options;
    options.timeout =
        std::max(std::chrono::milliseconds{1},
                 std::chrono::ceil<std::chrono::milliseconds>(deadline_ - clock::now()));
    ++in_flight_;
    app_->propose(app_->shard_of(run),
                  command_for_run(operation_, run, *app_, call_->user(), reaches_finished(),
                                  idempotency_key_),
                  options, [self = shared_from_this(), run](const result& r) {
                    self->call_->post([self, run, r] { self->receive(run, r); });
                  });
  }

  void receive(const durable::actor_address& run, const result& r) {
    --in_flight_;
    error why;
    if (!r) why = r.error();
    if (r && is_call()) why = reply_in<durable::call_reply>(*r).failure;
    why.code == error_code::ok ? void(++count_) : note_failure(run, std::move(why));
    proceed();
  }

  void note_failure(const durable::actor_address& run, error why) {
    const bool is_rejection = !is_retriable(why.code) && why.code != error_code::outcome_unknown;
    has_stopped_ = has_stopped_ || !is_rejection;
    if (filter_.key.empty()) why.message = without_run_name(std::move(why.message), run);
    if (is_rejection && failures_.size() >= run_failure_kinds_max) {
      const auto is_known = [&](const auto& one) { return one.why.message == why.message; };
      if (std::ranges::none_of(failures_, is_known)) why.message = "other reasons";
    }
    auto same = std::ranges::find_if(failures_, [&](const run_failures& one) {
      return one.why.code == why.code && one.why.message == why.message;
    });
    if (same == failures_.end()) same = failures_.insert(same, {std::move(why), run.key});
    ++same->count;
  }

  [[nodiscard]] response single_outcome() const {
    if (!failures_.empty()) return answer_of(failures_.front().why);
    if (count_ != 0) return summary();
    return answer_of(404, "not_found",
                     "there is no run " + filter_.type + '/' + durable::printable(filter_.key));
  }

  [[nodiscard]] response summary() const {
    auto failures = nlohmann::ordered_json::array();
    for (const auto& one : failures_) {
      failures.push_back({{"code", name_of(one.why.code)},
                          {"message", one.why.message},
                          {"count", one.count},
                          {"key", one.key}});
    }
    const auto& next = sent_ < page_.runs.size() ? page_.runs[sent_].key : page_.next;
    return json_answer(
        {{"count", count_},
         {"failures", std::move(failures)},
         {"interrupted", has_stopped_},
         {"next", next.empty() ? nlohmann::ordered_json() : nlohmann::ordered_json(next)}});
  }

  const exchange_ptr call_;
  const app_ptr app_;
  const run_operation operation_;
  const run_filter filter_;
  const std::string idempotency_key_;
  const clock::time_point last_send_;
  const clock::time_point deadline_;
  run_page page_;
  std::size_t sent_ = 0;
  std::size_t in_flight_ = 0;
  std::uint64_t count_ = 0;
  std::vector<run_failures> failures_;
  bool has_stopped_ = false;
};

or_refusal<run_search> read_run_selection(const request& r) {
  const auto conditions = run_filter_parameters();
  auto known = conditions;
  known.insert(known.end(), {"type", "key", "all", "from", "limit"});
  const auto query = read_only_these(r, known);
  if (!query) return raft::unexpected(query.error());
  const auto has = [&](std::string_view name) { return query->values.find(name).has_value(); };
  const auto text = [&](std::string_view name) {
    return std::string(query->values.find(name).value_or(""));
  };
  if (!has("type")) return malformed_part("type: is missing");
  const bool has_filter = std::ranges::any_of(conditions, has);
  if (has("key") ? has_filter || has("all") || has("from")
                 : text("all") != (has_filter ? "" : "true")) {
    return malformed_part(
        "give either key, or a filter (prefix, phase, version, started_after_ms, "
        "started_before_ms), or all=true");
  }
  auto filter = read_run_filter(text("type"), *query);
  if (!filter) return raft::unexpected(filter.error());
  const auto limit = read_page_limit(*query);
  if (!limit) return raft::unexpected(limit.error());
  return run_search{*std::move(filter), text("from"), *limit, {.timeout = query->timeout}};
}

void operate_on_selection(const exchange_ptr& call, const app_ptr& app, run_operation operation,
                          const run_search& search, const std::string& idempotency_key) {
  const auto& type = search.filter.type;
  if (!is_workflow_in(*app->active_schema(0), type)) {
    return call->respond(invalid_argument("type: app " + app->definition().name +
                                          " has no workflow " + durable::printable(type)));
  }
  const auto batch = std::make_shared<run_batch>(call, app, operation, search.filter,
                                                 idempotency_key, search.options.timeout);
  search_runs(call, app, search, [call, batch](run_page page) {
    call->post([batch, page = std::move(page)]() mutable { batch->start(std::move(page)); });
  });
}

}  // namespace

void operate_runs(const exchange_ptr& call, const app_ptr& app, run_operation operation,
                  const std::string& idempotency_key) {
  const auto search = read_run_selection(call->request());
  if (!search) return call->respond(search.error());
  if (app->knows_schema(0)) {
    return operate_on_selection(call, app, operation, *search, idempotency_key);
  }
  app->fetch_schema(0, search->options.timeout, [=, search = *search](const error& why) {
    if (why.code != error_code::ok) return call->respond(answer_of(why));
    operate_on_selection(call, app, operation, search, idempotency_key);
  });
}

}  // namespace troupe::http
