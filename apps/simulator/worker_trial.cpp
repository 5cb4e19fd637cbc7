#include "apps/simulator/worker_trial.hpp"

#include <algorithm>
#include <array>

#include "durable/host/hosted_app.hpp"
#include "durable/workflow/signal_queue.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::simulated {
namespace {

namespace explorer = durable::explorer;
using explorer::action_kind;
using nlohmann::json;

constexpr std::chrono::minutes trial_call_timeout{2};
constexpr std::chrono::milliseconds trial_retry_pause{200};
constexpr std::chrono::minutes trial_busy_time_max{10};
/// A wait between actions is for one timer, so repeating ones need not stay on time.
constexpr int trial_timer_runs_in_wait = 3;

/// Empty if the action fits.
std::string misfit_of(const explorer::action& one, const explorer::plan_space& space) {
  const auto is_its_source = [&](const explorer::plan_space::call& source) {
    return source.type == one.type && source.message == one.message;
  };
  if (one.kind == action_kind::call && std::ranges::none_of(space.calls, is_its_source)) {
    return "the test does not allow this call";
  }
  if (one.kind == action_kind::upgrade && !space.may_upgrade) return "the test allows no upgrade";
  if (one.kind == action_kind::stall || one.kind == action_kind::pause) {
    return "it is only for C++ apps";
  }
  if (one.kind == action_kind::effect_reject &&
      std::ranges::count(space.failing_effects, one.type) == 0) {
    return "the test does not let this step fail";
  }
  if (one.kind != action_kind::wait && one.index >= space.shards) return "there is no such shard";
  return one.node > space.nodes ? "there is no such node" : "";
}

std::string message_in(const http::response& failed) {
  const auto body = json::parse(failed.body, nullptr, false);
  return body.is_object() ? body.value("message", failed.body) : failed.body;
}

}  // namespace

worker_trial::worker_trial(http_cluster& cluster, time_skipper& skipper, std::string app,
                           const explorer::plan_space& space,
                           const testing::explore_options& options, explorer::trial_result& result,
                           event_sink emit)
    : cluster_(cluster),
      skipper_(skipper),
      app_(std::move(app)),
      options_(options),
      result_(result),
      emit_(std::move(emit)) {
  for (const auto& one : result.used.actions) {
    const auto problem = misfit_of(one, space);
    if (problem.empty()) continue;
    throw explorer::misuse{"the plan's action '" + to_text(one) +
                           "' does not fit this test: " + problem};
  }
  for (const auto id : cluster.running()) {
    const auto hosted = durable::find_app(*cluster.find(id), app_);
    const auto described = hosted ? hosted->active_schema(0) : nullptr;
    if (!described) continue;
    for (const auto& [name, type] : described->actors) {
      if (type.is_workflow) workflows_.insert(name);
    }
  }
  schedule_next();
}

void worker_trial::fail(explorer::finding found) {
  if (!result_.failure) result_.failure = std::move(found);
  result_.events.close();
  end();
}

void worker_trial::end() {
  if (std::exchange(phase_, phase::ended) == phase::ended) return;
  skipper_.limit_timers(INT32_MAX);
  emit_({{"kind", result_.failure ? "failed" : "drained"}, {"calls", calls_}});
}

// ---- actions -----------------------------------------------------------------------------------

void worker_trial::schedule_next() {
  last_jump_ = cluster_.now();
  if (next_ == result_.used.actions.size()) {
    phase_ = phase::draining;
    end_ms_ = wall_ms(cluster_) + static_cast<std::uint64_t>(options_.horizon.count());
    return skipper_.limit_timers(options_.timer_runs);
  }
  phase_ = phase::acting;
  const auto& next = result_.used.actions[next_++];
  cluster_.after(std::chrono::milliseconds(next.delay_ms), [this, &next] {
    if (phase_ == phase::acting) perform(next);
    if (phase_ == phase::acting) schedule_next();
  });
}

void worker_trial::perform(const action& next) {
  result_.covered.begin_action();
  const auto length = explorer::duration_text(next.amount);
  if (next.kind == action_kind::call) {
    call(next);
  } else if (next.kind == action_kind::wait) {
    wait_for_timer(next);
  } else if (next.kind == action_kind::upgrade) {
    result_.events.add_note("a worker of the next version starts beside the old one");
    emit_({{"kind", "upgrade"}});
    undo_after(next.amount, [] {});
  } else if (next.kind == action_kind::kill_worker) {
    result_.events.add_note("a worker is killed, and replaced after " + length);
    emit_({{"kind", "kill_worker"}});
    undo_after(next.amount, [this] { emit_({{"kind", "start_worker"}}); });
  } else if (next.kind == action_kind::pause_worker) {
    result_.events.add_note("a worker is paused for " + length + ", and another one starts");
    emit_({{"kind", "pause_worker"}});
    emit_({{"kind", "start_worker"}});
    undo_after(next.amount, [this] { emit_({{"kind", "resume_worker"}}); });
  } else if (next.kind <= action_kind::outage) {
    break_node(next);
  } else {
    constexpr std::array names{"late", "slow", "error", "lost", "repeat", "reject"};
    const auto index = static_cast<int>(next.kind) - static_cast<int>(action_kind::effect_late);
    emit_({{"kind", "fault"},
           {"fault", names.at(static_cast<std::size_t>(index))},
           {"name", next.type},
           {"amount", next.amount}});
  }
}

void worker_trial::break_node(const action& fault) {
  const auto length = " for " + explorer::duration_text(fault.amount);
  const auto crash = [&](node_id id) {
    cluster_.kill(id);
    undo_after(fault.amount, [this, id] { cluster_.restart(id); });
  };
  if (fault.kind == action_kind::outage) {
    result_.events.add_note("all nodes are down" + length);
    return static_cast<void>(std::ranges::for_each(cluster_.members(), crash));
  }
  const auto leader = app_view(cluster_).leader_of(app_, fault.index);
  const auto id = fault.node != 0 ? node_id{fault.node} : std::max(leader, node_id{1});
  const auto name = "node " + to_string(id) + (id == leader ? ", a leader," : "");
  if (fault.kind == action_kind::crash) {
    result_.events.add_note(name + " is down" + length);
    return crash(id);
  }
  result_.events.add_note(name + " is isolated" + length);
  isolated_.insert(id);
  cluster_.set_isolated(id, true);
  undo_after(fault.amount, [this, id] {
    isolated_.erase(isolated_.find(id));
    cluster_.set_isolated(id, isolated_.contains(id));
  });
}

/// The next action then races with the timer, however far away that was.
void worker_trial::wait_for_timer(const action& wait) {
  skipper_.limit_timers(trial_timer_runs_in_wait);
  const auto horizon_ms = wall_ms(cluster_) + static_cast<std::uint64_t>(options_.horizon.count());
  const auto timers = skipper_.timers(app_view(cluster_), horizon_ms);
  if (timers.empty()) return;
  end_ms_ = timers[wait.index % timers.size()].time_ms - wait.amount;
  phase_ = phase::waiting;
}

void worker_trial::undo_after(std::uint32_t ms, std::function<void()> undo) {
  ++unfinished_;
  cluster_.after(std::chrono::milliseconds(ms), [this, undo = std::move(undo)] {
    --unfinished_;
    undo();
  });
}

// ---- calls -------------------------------------------------------------------------------------

void worker_trial::call(const action& next) {
  const auto position = calls_.size();
  calls_.push_back({{"type", next.type},
                    {"key", next.key},
                    {"name", next.message},
                    {"body", next.json},
                    {"status", 0},
                    {"response", ""}});
  const auto note = [this, &next](std::string detail) {
    result_.events.add([line = explorer::timeline::line{next.type + '/' + next.key, next.message,
                                                        std::move(detail)}] { return line; });
  };
  // An actor's handler has its own line.
  const bool is_for_run = workflows_.contains(next.type);
  if (is_for_run) note("called " + next.json);
  sent_request sent{.to = cluster_.one_of(cluster_.members()),
                    .method = "POST",
                    .target = "/actors/v1/" + app_ + '/' + http::percent_encode(next.type) + "/-/" +
                              http::percent_encode(next.message) +
                              "?key=" + http::percent_encode(next.key),
                    .headers = {{"Idempotency-Key", "plan-" + std::to_string(position)},
                                {"Prefer", "exact-json"}},
                    .body = next.json};
  request(std::move(sent), cluster_.now() + trial_call_timeout, [=, this](const auto& response) {
    calls_[position]["status"] = response.status;
    calls_[position]["response"] = response.body;
    if (response.status == 200 || (response.status == 422 && !is_for_run)) return;
    note("the client gets an error: " + message_in(response));
  });
}

void worker_trial::request(sent_request sent, duration deadline,
                           std::function<void(const http::response&)> done) {
  ++unfinished_;
  auto conclude = [this, sent, deadline, done = std::move(done)](
                      delivery how, const http::response& response) mutable {
    --unfinished_;
    if (how == delivery::responded && response.status < 500 && response.status != 429) {
      return done(response);
    }
    if (cluster_.now() >= deadline) {
      return done(
          {504, R"({"code":"outcome_unknown","message":"the call has timed out"})", {}, {}});
    }
    sent.to = cluster_.one_of(cluster_.members());
    undo_after(trial_retry_pause.count(), [=, this] { request(sent, deadline, done); });
  };
  cluster_.send(std::move(sent), std::move(conclude));
}

// ---- time, and the end -------------------------------------------------------------------------

void worker_trial::check(bool is_busy) {
  if (phase_ == phase::checking && unfinished_ == 0) end();
  if (phase_ != phase::waiting && phase_ != phase::draining) return skipper_.note_activity();
  const auto before_ms = wall_ms(cluster_);
  const auto left = std::chrono::milliseconds(end_ms_ - std::min(end_ms_, before_ms));
  if (phase_ == phase::waiting && left <= time_skipper::interval) {
    phase_ = phase::acting;
    return cluster_.after(left, [this] {
      if (phase_ == phase::acting) schedule_next();
    });
  }
  if (is_busy || unfinished_ > 0) {
    skipper_.note_activity();
  } else if (skipper_.skip(end_ms_, phase_ == phase::waiting) && phase_ == phase::draining) {
    phase_ = phase::checking;
    check_dead_letters();
    return check_runs();
  }
  if (wall_ms(cluster_) != before_ms) last_jump_ = cluster_.now();
  if (cluster_.now() > last_jump_ + trial_busy_time_max) {
    fail({"never drains", "it has had work for 10 min"});
  }
}

void worker_trial::check_dead_letters() {
  auto letters = app_view(cluster_).dead_letters();
  std::erase_if(letters, [](const durable::work_item& letter) {
    return letter.reason.message == durable::unread_signal_reason;
  });
  if (letters.empty() || options_.allow_dead_letters) return;
  const auto& first = letters.front();
  fail({"leaves a dead letter of " + first.actor.type + '.' + first.name,
        first.actor.type + '/' + first.actor.key + ": " + first.reason.message});
}

void worker_trial::check_runs() {
  if (options_.allow_stuck_workflows) return;
  for (const auto& type : workflows_) {
    const sent_request list{.to = node_id{1},
                            .method = "GET",
                            .target = "/actors/v1/" + app_ + '/' + http::percent_encode(type) +
                                      "?runs=list&phase=stuck&limit=1"};
    request(list, cluster_.now() + trial_call_timeout, [this, type](const auto& response) {
      if (response.status != 200) return fail({"fails the simulation", message_in(response)});
      const json page = json::parse(response.body);
      if (page.at("runs").empty()) return;
      const json& run = page.at("runs").front();
      fail({"leaves a run of " + type + " stuck",
            type + '/' + run.value("key", "") + ": " + run.value("error", "")});
    });
  }
}

}  // namespace troupe::simulated
