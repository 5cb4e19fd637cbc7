// Workers that run actors and speak JSON, in a simulated cluster.
#include <algorithm>
#include <catch2/catch.hpp>
#include <functional>
#include <map>
#include <set>

#include "durable/encoding/value_codec.hpp"
#include "tests/durable/workers/simulated_cluster.hpp"

namespace troupe::durable::worker_test {
namespace {

/// Changes a finished turn before the shard sees it, given the basis that it has now.
using planted_bug = std::function<void(turn_basis& sent, const turn_basis& current)>;

/// Each call adds a line with its time and a random suffix to one log, and sends a copy to another.
/// Version 2 ends its lines with '!', and counts them in a field that version 1 does not have.
class simulated_workers : simulated_cluster {
 public:
  /// With an odd seed the app is pinned, and an operator switches between the versions.
  simulated_workers(unsigned seed, bool rolls_back, planted_bug bug = {})
      : simulated_cluster(seed, described_app, seed % 2 == 1),
        rolls_back_(rolls_back),
        bug_(std::move(bug)) {
    for (auto& one : workers_) start_worker(one);
  }

  using simulated_cluster::let_clocks_jump;

  broken_rules run() {
    for (int i = 0; i < 80; ++i) after(below(fault_ms), [this, i] { call(i); });
    for (int i = 0; i < 16; ++i) after(below(fault_ms), [this] { inject_fault(); });
    after(below(fault_ms), [this] { upgrade(0); });
    after(fault_ms, [this] { upgrade(1); });
    if (is_pinned_) after(fault_ms + 2'000, [this] { activate(1); });
    while (now_ms_ < fault_ms + 60'000 && (now_ms_ < fault_ms + 4'000 || has_work())) run_event();
    check_end();
    return broken_;
  }

 private:
  struct worker {
    std::string name;
    registration_ptr app;
    std::set<std::string> running;
    std::uint64_t paused_until_ms = 0;
  };

  static std::string key_of(std::uint64_t number) { return "k" + std::to_string(number % 5); }
  group& group_of(const std::string& key) { return *shards_[shard_of("Log", key, shard_count)]; }

  reply apply(std::uint32_t index, std::string bytes) override {
    auto& g = *shards_[index];
    std::map<std::string, std::vector<std::string>> before;
    const auto command = decode_command(bytes).value().command;
    if (const auto* sent = std::get_if<turn_done_command>(&command)) {
      auto done = decode_turns<finished_turns>(sent->turns).value();
      for (auto& one : done.turns) {
        before[one.basis.actor.key] = g.main.lines(one.basis.actor.key);
        const auto current = bug_ ? g.main.search({{{one.basis.actor}}}) : found_turns{};
        if (!current.turns.empty()) bug_(one.basis, current.turns[0].basis);
      }
      bytes = encode(command_of(done));
    }
    auto response = simulated_cluster::apply(index, std::move(bytes));
    for (const auto& [key, old] : before) {
      const auto lines = g.main.lines(key);
      if (std::ranges::mismatch(old, lines).in1 != old.end()) broken_.insert("a log only grows");
    }
    return response;
  }

  // ---- workers ----

  void start_worker(worker& w) {
    // Behind a proxy, the nodes do not see that a worker has died.
    for (const auto& [id, one] : nodes_) {
      if (below(2) == 0) one->workers.disconnect(w.name, now_ms_);
    }
    w = {"w" + std::to_string(++ids_), w.app ? w.app : apps_[0], {}, 0};
    list_turns(w, w.name);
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

  void list_turns(worker& w, const std::string& name) {
    exchange(w, {{"running", w.running}});
    as_worker(w, name, 250, [this, &w, name] { list_turns(w, name); });
  }

  void exchange(worker& w, json body) {
    body.update({{"worker", w.name}, {"capacity", 3}, {"wait_ms", 1000}});
    const auto at = nodes_[node_ids_[(is_faulty(10) ? random_() : w.name.back()) % 3]];
    at->exchanges[++ids_] = [this, &w, name = w.name, app = w.app](exchange_reply reply) {
      if (reply.turns.empty()) return;
      as_worker(w, name, 1, [this, &w, turns = turns_as_json(*app, std::move(reply.turns))] {
        for (const auto& turn : turns) run_turn(w, turn);
      });
    };
    auto parsed = parse_as(w.app, std::move(body));
    if (!parsed.problems.empty()) broken_.insert(parsed.problems.front());
    at->workers.exchange(ids_, std::move(parsed.request), now_ms_);
    step(at);
  }

  void run_turn(worker& w, const json& turn) {
    auto state = turn["state"];
    auto results = json::array();
    for (const auto& item : turn["items"]) {
      if (is_faulty(10)) {
        if (below(2) == 0) {
          const auto pause_ms = below(500);
          results.push_back({{"retry_ms", pause_ms}});
          if (pause_ms % 2 == 0) results.back()["error"] = "reset";
        }
        break;
      }
      const auto line = item["params"]["line"].get<std::string>();
      auto added = line + ':' + turn["now_ms"].dump() + ':' + std::to_string(random_());
      if (state.contains("note")) {
        added += '!';
        state["note"] = state["note"].get<std::string>() + '!';
      }
      state["lines"].push_back(added);
      json result{{"value", added}, {"state", state}};
      if (item["kind"] == "call") {
        const json copy{{"do", "send"},
                        {"type", "Log"},
                        {"key", key_of(random_())},
                        {"name", "copy"},
                        {"params", {{"line", "copy " + line}}}};
        result["actions"] = json::array({copy});
      }
      results.push_back(std::move(result));
    }
    const auto id = turn["id"].get<std::string>();
    const json body{{"finished", json::array({{{"id", id}, {"results", results}}})}};
    w.running.insert(id);
    const auto finish = [this, &w, id, body] {
      w.running.erase(id);
      exchange(w, body);
    };
    as_worker(w, w.name, is_faulty(8) ? below(2000) : below(20), finish);
    if (is_faulty(3)) as_worker(w, w.name, below(3000), finish);
  }

  // ---- callers and faults ----

  /// Repeats the call until it has a result.
  void call(int number) {
    const auto key = key_of(static_cast<std::uint64_t>(number));
    auto command = group_of(key).main.call_of(key, std::to_string(number));
    command.idempotency_key = std::to_string(number);
    const auto at = group_of(key).leader;
    const auto keep = [this, number](const result& r) {
      if (!r) return;
      const auto reply = decode_reply<call_reply>(r->data.view()).value();
      if (reply.failure.code != error_code::ok) broken_.insert("no call fails");
      const auto line = decode_value<std::string>(reply.value);
      results_[number] = line ? *line : "";
    };
    send({0, shard_of("Log", key, shard_count), false, encode(command)},
         [at, keep, ticket = at->calls.begin()](const result& r) {
           waiting_calls::replies ready;
           at->calls.applied(ticket, r, 0, never_ms, keep, ready);
           for (auto& [done, outcome] : ready) done(std::move(outcome));
         });
    ++open_calls_;
    after(1500, [this, number] {
      --open_calls_;
      if (!results_.contains(number)) call(number);
    });
  }

  /// It may reach only some shards.
  void activate(std::size_t index) {
    const activation_request by{"ann", "", true, index == 0 ? apps_[0]->encoded_schema : ""};
    for (std::uint32_t i = 0; i < shard_count; ++i) {
      const declare_command declare{apps_[1]->encoded_schema, {i, shard_count}, by};
      send({0, i, false, encode(declare)}, [](const result& /*outcome*/) {});
    }
  }

  void inject_fault() {
    if (is_pinned_) activate(below(2));
    auto& w = workers_.at(below(workers_.size()));
    switch (below(rolls_back_ ? 6 : 4)) {
      case 0:
        return start_worker(w);
      case 1:
        w.paused_until_ms = now_ms_ + below(3000);
        return;
      case 2:
        return restart_node(node_ids_[below(node_ids_.size())]);
      case 3:
        return elect(static_cast<std::uint32_t>(below(shard_count)));
      default:
        return roll_back_soon(below(2) == 0 ? 1 : shard_count);
    }
  }

  bool has_work() {
    if (now_ms_ < next_check_ms_) return true;
    next_check_ms_ = now_ms_ + 250;
    for (std::uint32_t i = 0; i < shard_count; ++i) drive(i);
    return open_calls_ > 0 || std::ranges::any_of(shards_, [](const auto& g) {
             return g->main.status().messages.count + g->main.status().outgoing.count > 0;
           });
  }

  void check_end() {
    next_check_ms_ = 0;
    if (has_work()) broken_.insert("all work ends");
    for (const auto& g : shards_) {
      if (g->main.state.keys() != g->other.state.keys()) broken_.insert("replicas agree");
      if (g->main.status().schema_version != 2) broken_.insert("the upgrade ends");
      if (!g->main.dead_letters().empty()) broken_.insert("no dead letters");
      if (g->main.status().backlogs.paused(pause_reason::exception).count != 0) {
        broken_.insert("all work ends");
      }
    }
    std::multiset<std::string> handled;
    std::set<std::string> lines;
    for (std::uint64_t i = 0; i < 5; ++i) {
      const auto& shard = group_of(key_of(i)).main;
      std::string note;
      std::uint64_t time_ms = 0;
      for (const auto& line : shard.lines(key_of(i))) {
        handled.insert(line.substr(0, line.find(':')));
        lines.insert(line);
        const auto before_ms = std::exchange(time_ms, std::stoull(line.substr(line.find(':') + 1)));
        if (time_ms < before_ms) broken_.insert("an actor's time never goes back");
        if (line.ends_with('!')) note += '!';
      }
      const auto state = shard.read<inspect_reply>(inspect_query{{"Log", key_of(i)}}).state;
      if (static_cast<std::size_t>(std::ranges::count(state, '!')) < 2 * note.size() ||
          (!note.empty() && !state.ends_with(note))) {
        broken_.insert("no version loses another's field");
      }
    }
    for (const auto& [number, line] : results_) {
      const auto name = std::to_string(number);
      if (handled.count(name) > 1) broken_.insert("exactly once");
      if (rolls_back_) continue;
      if (handled.count("copy " + name) != 1) broken_.insert("exactly once");
      if (!lines.contains(line)) broken_.insert("a caller gets the result that committed");
    }
  }

  const bool rolls_back_;
  const planted_bug bug_;
  std::uint64_t next_check_ms_ = 0;
  std::vector<worker> workers_{3};  ///< the last is never upgraded
  std::map<int, std::string> results_;
  int open_calls_ = 0;
};

bool finds(const std::string& rule, bool rolls_back, const planted_bug& bug) {
  // Few seeds have a stale result after a rollback. These begin with one that does.
  for (unsigned seed = 100; seed < 200; ++seed) {
    if (simulated_workers(seed, rolls_back, bug).run().contains(rule)) return true;
  }
  return false;
}

}  // namespace

TEST_CASE("changes commit exactly once with killed, duplicated, slow and stale workers") {
  const auto seed = GENERATE(range(1U, 9U));
  CAPTURE(seed);
  CHECK(simulated_workers(seed, false).run() == broken_rules{});
}

TEST_CASE("results from the history that a restore or rescue has lost are ignored") {
  const auto seed = GENERATE(range(1U, 9U));
  CAPTURE(seed);
  CHECK(simulated_workers(seed, true).run() == broken_rules{});
}

TEST_CASE("an actor's time never goes back while the leaders change and their clocks jump") {
  const auto seed = GENERATE(range(1U, 9U));
  CAPTURE(seed);
  simulated_workers sim(seed, seed > 6);
  sim.let_clocks_jump();
  CHECK(sim.run() == broken_rules{});
}

TEST_CASE("the simulation finds a shard that forgets the time of a turn") {
  bool is_found = false;
  for (unsigned seed = 1; seed < 20 && !is_found; ++seed) {
    simulated_workers sim(seed, false, [](auto& sent, const auto&) { sent.time_ms = 0; });
    sim.let_clocks_jump();
    is_found = sim.run().contains("an actor's time never goes back");
  }
  CHECK(is_found);
}

TEST_CASE("the simulation finds a shard that accepts stale turns") {
  CHECK(finds("a log only grows", false, [](auto& sent, const auto& current) { sent = current; }));
}

TEST_CASE("the simulation finds a shard that checks only the numbers of a turn") {
  CHECK(finds("a log only grows", true, [](auto& sent, const auto& current) {
    if (sent.first == current.first) sent = current;
  }));
}

}  // namespace troupe::durable::worker_test
