// Workers that keep runs alive and speak JSON, in a simulated cluster.
#include <array>
#include <catch2/catch.hpp>

#include "durable/type_pauses.hpp"
#include "tests/durable/workers/live_shard.hpp"
#include "tests/durable/workers/model_run.hpp"
#include "tests/durable/workers/simulated_cluster.hpp"

namespace troupe::durable::worker_test {
namespace {

class simulated_runs : simulated_cluster {
 public:
  static constexpr int run_count = 16;

  simulated_runs(unsigned seed, bool rolls_back, bool pauses = false)
      : simulated_cluster(seed, live_app, false), rolls_back_(rolls_back), pauses_(pauses) {
    for (auto& one : workers_) start_worker(one);
  }

  using simulated_cluster::let_clocks_jump;

  broken_rules run() {
    for (int i = 0; i < run_count; ++i) after(below(fault_ms * 3 / 4), [this, i] { start(i); });
    for (int i = 0; i < 16; ++i) after(below(fault_ms), [this] { inject_fault(); });
    after(below(fault_ms), [this] { upgrade(0); });
    after(fault_ms, [this] { upgrade(1); });
    drive_shards();
    while (now_ms_ < fault_ms + 60'000 && (now_ms_ < fault_ms + 2'000 || has_work())) run_event();
    check_end();
    return broken_;
  }

 private:
  struct owned_run {
    model_run model;
    std::string owner{};
    int sent = 0;
    json position{};
    json last_append{};
    std::string turn{};  ///< the one that it holds, if any
    std::uint64_t turn_ms = 0;
    std::uint64_t clock_offset_ms = 0;  ///< of the cluster time in its last turn
  };
  using run_ptr = std::shared_ptr<owned_run>;
  struct worker {
    std::string name;
    registration_ptr app;
    std::map<std::string, run_ptr> runs;
    std::uint64_t paused_until_ms = 0;
  };
  using step_id = std::pair<std::string, int>;

  static std::uint32_t index_of(const std::string& key) {
    return shard_of("Flow", key, shard_count);
  }

  // ---- what has committed ----

  reply apply(std::uint32_t index, std::string bytes) override {
    auto response = simulated_cluster::apply(index, std::move(bytes));
    const auto& shard = shards_[index]->main;
    for (const auto& change : shard.summary.turns.runs) {
      if (!change.is_stale) note_attempts(shard, change);
    }
    if (!rolls_back_ && limited_.size() > model_run::permits) broken_.insert("a limit holds");
    return response;
  }

  /// A killed attempt counts against its limit until its step goes on.
  void note_attempts(const worker_shard& shard, const run_change& change) {
    const auto& key = change.run.key;
    keys_.insert(key);
    std::erase_if(limited_, [&](const step_id& one) { return one.first == key; });
    if (change.queue != attempts_queue) return;
    auto found = shard.search({.runs = {{change.run, change.owner}}}).turns;
    if (found.empty()) return;
    const auto turn = turns_as_json(*apps_[1], std::move(found)).at(0);
    std::set<int> has_limit;
    std::map<int, int> attempts;
    for (const auto& record : turn["run"]["records"]) {
      const auto step = record.value("step", 0);
      if (record.contains("limit")) has_limit.insert(step);
      limited_.erase({key, step});
      if (record["kind"] != "attempt") continue;
      if (has_limit.contains(step)) limited_.insert({key, step});
      auto& most = committed_attempts_[{key, step}];
      most = std::max(most, ++attempts[step]);
    }
  }

  // ---- workers ----

  void start_worker(worker& w) {
    // Behind a proxy, the nodes do not see that a worker has died.
    for (const auto& [id, one] : nodes_) {
      if (below(2) == 0) one->workers.disconnect(w.name, now_ms_);
    }
    w = {"w" + std::to_string(++ids_), w.app ? w.app : apps_[0], {}, 0};
    list_turns(w);
  }

  void upgrade(std::size_t index) {
    workers_.at(index).app = apps_[1];
    start_worker(workers_.at(index));
  }

  /// Not for a worker that has been killed, and later for one that is paused.
  void as_worker(worker& w, const std::string& name, std::uint64_t ms, std::function<void()> work) {
    after(ms, [this, &w, name, work = std::move(work)] {
      if (w.name != name) return;
      if (w.paused_until_ms <= now_ms_) return work();
      as_worker(w, name, w.paused_until_ms - now_ms_, work);
    });
  }

  void list_turns(worker& w) {
    std::erase_if(w.runs, [this](const auto& one) {
      const auto& run = *one.second;
      // Nothing tells it of a run that ends between an append and the next turn.
      return run.turn.empty() && (run.turn_ms + 10'000 < now_ms_ || is_faulty(100));
    });
    exchange(w, json::array());
    as_worker(w, w.name, 500, [this, &w] { list_turns(w); });
  }

  void exchange(worker& w, const json& finished) {
    int capacity = 3;
    auto running = json::array();
    for (const auto& [key, run] : w.runs) {
      if (run->model.is_busy() && capacity > 0) --capacity;
      if (!run->turn.empty()) running.push_back(run->turn);
    }
    if (is_faulty(30)) return;
    const auto at = nodes_[node_ids_[(is_faulty(10) ? random_() : w.name.back()) % 3]];
    at->exchanges[++ids_] = [this, &w, name = w.name, app = w.app](const exchange_reply& reply) {
      if ((reply.turns.empty() && reply.cancelled.empty()) || is_faulty(30)) return;
      const auto text = write_exchange(*app, reply, {}).json;
      as_worker(w, name, 1, [this, &w, text] { receive(w, json::parse(text)); });
    };
    auto parsed = parse_as(w.app, {{"worker", w.name},
                                   {"capacity", capacity},
                                   {"wait_ms", 1000},
                                   {"own_runs", true},
                                   {"keep_runs", &w == &workers_.back()},
                                   {"running", running},
                                   {"finished", finished}});
    if (!parsed.problems.empty()) broken_.insert(parsed.problems.front());
    if (&w == &workers_.front()) parsed.request.served_types = "Flow";
    at->workers.exchange(ids_, std::move(parsed.request), now_ms_);
    step(at);
  }

  void send_finished(worker& w, const json& finished) {
    exchange(w, finished);
    if (finished.empty() || !is_faulty(5)) return;
    as_worker(w, w.name, below(3000), [this, &w, finished] { exchange(w, finished); });
  }

  void receive(worker& w, const json& response) {
    for (const auto& id : response.value("cancel", json::array())) {
      std::erase_if(w.runs, [&](const auto& one) { return id == json(one.second->turn); });
    }
    auto finished = json::array();
    for (const auto& turn : response["turns"]) {
      if (!turn.contains("run")) {
        if (&w == &workers_.front()) broken_.insert("a worker gets only its types");
        const auto results = json::array_t(turn["items"].size(), json{{"value", 7}});
        finished.push_back({{"id", turn["id"]}, {"results", results}});
      } else if (const auto append = take_turn(w, turn); !append.is_null()) {
        finished.push_back({{"id", turn["id"]}, {"append", append}});
      }
    }
    send_finished(w, finished);
  }

  /// Returns the append that finishes it, or null if the worker holds it.
  json take_turn(worker& w, const json& turn) {
    const auto key = turn["key"].get<std::string>();
    const auto& given = turn["run"];
    const auto appends = given["appends"].get<int>();
    auto& run = w.runs[key];
    if (appends == 0) {
      const bool offers = &w != &workers_.back();
      run = std::make_shared<owned_run>(owned_run{model_run(key, offers), given["owner"]});
    }
    if (!run || given["owner"] != run->owner || appends > run->sent || appends < run->sent - 1) {
      w.runs.erase(key);
      return {{"release", true}};
    }
    run->turn.clear();
    run->turn_ms = now_ms_;
    if (appends < run->sent) return run->last_append;
    run->clock_offset_ms = turn["now_ms"].get<std::uint64_t>() - now_ms_;
    run->model.set_clock(turn["now_ms"].get<std::int64_t>());
    run->position = given["position"];
    for (const auto& attempt : run->model.take(given["records"])) run_attempt(w, key, attempt);
    auto records = run->model.take_unsent();
    if (!records.empty() || !given["records"].empty()) return append_of(*run, std::move(records));
    run->turn = turn["id"];
    return nullptr;
  }

  static json append_of(owned_run& run, json records) {
    ++run.sent;
    run.last_append = {{"position", run.position}, {"records", std::move(records)}};
    return run.last_append;
  }

  void run_attempt(worker& w, const std::string& key, const model_run::attempt& attempt) {
    const step_id id{key, attempt.step};
    if (committed_attempts_[id] < attempt.number) broken_.insert("an attempt follows its record");
    if (attempt.is_at_most_once && !has_run_.insert(id).second && !rolls_back_) {
      broken_.insert("at most once");
    }
    const auto ms = is_faulty(8) ? below(2500) : below(200);
    as_worker(w, w.name, ms, [this, &w, key, attempt, run = w.runs[key]] {
      if (const auto at = w.runs.find(key); at == w.runs.end() || at->second != run) return;
      run->model.set_clock(static_cast<std::int64_t>(now_ms_ + run->clock_offset_ms));
      run->model.end_attempt(attempt.step, !attempt.is_at_most_once && below(4) == 0);
      if (run->turn.empty()) return;
      run->turn_ms = now_ms_;
      const json finished{{"id", std::exchange(run->turn, {})},
                          {"append", append_of(*run, run->model.take_unsent())}};
      send_finished(w, json::array({finished}));
    });
  }

  // ---- clients and faults ----

  void command(const std::string& key, const shard_command& sent) {
    send({0, index_of(key), false, encode(sent)}, [](const result& /*outcome*/) {});
  }

  void start(int number) {
    // Every fourth run is interrupted, so those hold permits and have children.
    constexpr std::array plans{"lllk|ll", "eee|o|l", "g|ol|g",  "ccc|cc|ss|cc|ccc",
                               "llk|sll", "kk|c",    "o|o|o|o", "sgc|oe"};
    const auto key = "r" + std::to_string(number);
    if (do_clocks_jump_) return watch(key, "e|r|ee|r|e|s|r|c|e|r|e|r|e");
    watch(key, plans.at(static_cast<std::size_t>(number) % plans.size()));
    if (number % 4 != 0) return;
    interrupted_.insert(key);
    after(below(1500), [this, key] {
      if (below(2) == 0) return command(key, flow_call(*apps_[0], key, "cancel"));
      command(key, control_command{actor_action::terminate_run, {"Flow", key}});
    });
  }

  /// Sends whatever the run lacks, because a command may be lost or rolled back.
  void watch(const std::string& key, const char* plan) {
    const auto status = flow_query(shards_[index_of(key)]->main, key, "status");
    if (status["phase"] != "running" && status["phase"] != "" && now_ms_ > fault_ms + 1'000) return;
    keys_.insert(key);
    if (status["phase"] == "") command(key, flow_call(*apps_[0], key, "start", {{"plan", plan}}));
    for (const auto& step : status["waiting_for"]) {
      if (step["kind"] == "signal" && status["queued_signals"] == 0) {
        command(key, flow_call(*apps_[0], key, "go"));
      }
    }
    after(1000, [this, key, plan] { watch(key, plan); });
  }

  /// Each shard on its own, as when an operator's command reaches only some.
  void pause_or_resume(std::uint32_t index) {
    const bool is_paused = is_type_paused(shards_[index]->main.status(), "Flow");
    if (is_paused ? below(5) != 0 : !is_faulty(20)) return;
    const control_command sent{is_paused ? actor_action::resume : actor_action::pause_type};
    send({0, index, false, encode(sent)}, [](const result& /*outcome*/) {});
  }

  void drive_shards() {
    for (std::uint32_t i = 0; pauses_ && i < shard_count; ++i) pause_or_resume(i);
    for (std::uint32_t i = 0; i < shard_count; ++i) drive(i);
    after(100, [this] { drive_shards(); });
  }

  void inject_fault() {
    auto& w = workers_.at(below(workers_.size()));
    switch (below(rolls_back_ ? 5 : 4)) {
      case 0:
        return start_worker(w);
      case 1:
        w.paused_until_ms = now_ms_ + below(below(4) == 0 ? 12'000 : 3000);
        return;
      case 2:
        return restart_node(node_ids_[below(node_ids_.size())]);
      case 3:
        return elect(static_cast<std::uint32_t>(below(shard_count)));
      default:
        return roll_back_soon(shard_count);
    }
  }

  bool has_work() {
    if (now_ms_ < next_check_ms_) return true;
    next_check_ms_ = now_ms_ + 1'000;
    const auto is_running = [this](const std::string& key) {
      const auto phase = flow_query(shards_[index_of(key)]->main, key, "status")["phase"];
      const bool is_child = key.find('.') != std::string::npos;
      return phase == "running" || (phase == "" && !is_child);
    };
    const auto has_messages = [](const auto& g) {
      return g->main.status().messages.count + g->main.status().outgoing.count > 0;
    };
    return std::ranges::any_of(shards_, has_messages) || std::ranges::any_of(keys_, is_running);
  }

  void check_end() {
    next_check_ms_ = 0;
    if (has_work()) broken_.insert("all work ends");
    for (const auto& key : keys_) {
      const auto status = flow_query(shards_[index_of(key)]->main, key, "status");
      const bool may_fail = interrupted_.contains(key.substr(0, key.find('.')));
      if (status["phase"] == "stuck" || (status["phase"] == "failed" && !may_fail)) {
        broken_.insert(key + " has ended with " + status["error"].dump());
      }
    }
    for (const auto& g : shards_) {
      auto& shard = g->main;
      if (g->leader->turns.report(now_ms_).types["Flow"].running != 0) {
        broken_.insert("every run leaves its worker's share");
      }
      if (shard.state.keys() != g->other.state.keys()) broken_.insert("replicas agree");
      if (!shard.dead_letters().empty()) broken_.insert("no dead letters");
      if (shard.read<inspect_reply>(inspect_query{{"troupe_limit", "db"}}).exists) {
        broken_.insert("no permit is lost");
      }
      if (count_rows(shard, row_kind::queued_run) + count_rows(shard, row_kind::inbox) != 0) {
        broken_.insert("nothing waits for a worker");
      }
      // Each run has the timer of its retention, and the called actors have no state.
      if (shard.status().timers != shard.status().actors) broken_.insert("no timer is left");
      shard.advance(86'400'000);
      if (shard.status().actors + count_rows(shard, row_kind::table) != 0) {
        broken_.insert("retention removes all runs");
      }
    }
  }

  const bool rolls_back_;
  const bool pauses_;
  /// The first serves only runs. The last is never upgraded, and keeps its runs.
  std::vector<worker> workers_{3};
  std::uint64_t next_check_ms_ = 0;
  std::set<std::string> keys_;
  std::set<std::string> interrupted_;
  std::map<step_id, int> committed_attempts_;
  std::set<step_id> limited_;  ///< whose last record is an attempt
  std::set<step_id> has_run_;
};

}  // namespace

TEST_CASE("live runs end with killed, duplicated, slow and stale workers") {
  const auto seed = GENERATE(range(1U, 7U));
  CAPTURE(seed);
  CHECK(simulated_runs(seed, false).run() == broken_rules{});
}

TEST_CASE("live runs end although their app is paused again and again") {
  const auto seed = GENERATE(range(1U, 5U));
  CAPTURE(seed);
  CHECK(simulated_runs(seed, false, true).run() == broken_rules{});
}

TEST_CASE("a run's time never goes back over a restart while the leaders' clocks jump") {
  const auto seed = GENERATE(range(1U, 5U));
  CAPTURE(seed);
  simulated_runs sim(seed, false);
  sim.let_clocks_jump();
  CHECK(sim.run() == broken_rules{});
}

TEST_CASE("live runs end when restores discard what their workers have seen") {
  const auto seed = GENERATE(range(1U, 7U));
  CAPTURE(seed);
  CHECK(simulated_runs(seed, true).run() == broken_rules{});
}

}  // namespace troupe::durable::worker_test
