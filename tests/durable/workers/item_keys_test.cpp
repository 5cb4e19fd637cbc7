// The idempotency keys of a worker's items, across restores and the upgrade to level 4.
#include <catch2/catch.hpp>
#include <deque>
#include <map>
#include <set>

#include "durable/reshard/reshard.hpp"
#include "tests/durable/workers/worker_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

using codec::group_level;
using keys_by_item = std::map<std::string, std::string>;
using saved_app = std::vector<persistence::memory_keys>;

constexpr std::uint64_t minute_ms = 60'000;

/// An actor of the first or the last shard, for any count up to 4.
std::string actor_in(std::uint32_t shard_of_4, std::string key) {
  while (shard_of("Log", key, 4) != shard_of_4) key += key.front();
  return key;
}

/// All shards of an app in one cluster.
class keyed_app {
 public:
  explicit keyed_app(std::uint32_t count, group_level level = group_level::level_4,
                     std::uint64_t origin = 7) {
    auto described = described_app(1, count);
    described["starts"] = {{{"type", "Log"}, {"key", "started"}, {"name", "copy"}}};
    for (std::uint32_t i = 0; i < count; ++i) {
      shards.emplace_back(registered(described), i, shard_limits{}, level, origin);
    }
  }

  worker_shard& home_of(const std::string& key) {
    return shards.at(shard_of("Log", key, static_cast<std::uint32_t>(shards.size())));
  }

  /// Calls the actor, whose handler then has these actions.
  void perform(const std::string& key, const std::string& actions) {
    auto& s = home_of(key);
    s.call(s.call_of(key, "go"));
    REQUIRE(s.finish(s.turn_of(key), R"([{"value":"","actions":)" + actions + "}]").empty());
  }

  void move_messages() {
    for (auto& from : shards) {
      for (std::uint32_t to = 0; to < shards.size(); ++to) {
        const auto read = from.read<batches_reply>(batches_query{{{to, 0}}}).batches.at(0);
        if (!read.command.empty()) REQUIRE(shards[to].apply_bytes(read.command).success);
      }
    }
  }

  /// Handles whatever is due after this time, and what follows from it.
  keys_by_item handle_all(std::uint64_t elapsed_ms) {
    keys_by_item keys;
    for (auto& s : shards) s.advance(elapsed_ms);
    for (bool has_run = true; std::exchange(has_run, false);) {
      move_messages();
      for (auto& s : shards) {
        s.advance(0);
        for (const auto& actor : s.search({.list_from = ""}).listed) {
          has_run = true;
          handle_first(s, actor.key, keys);
        }
      }
    }
    return keys;
  }

  /// At level 4. A backup writes only to the shards that it must hold.
  saved_app back_up() {
    saved_app saved;
    for (auto& s : shards) {
      s.level = group_level::level_4;
      if (shards.size() > 1) s.apply(release_command{});
      saved.push_back(s.state.keys());
    }
    return saved;
  }

  void restore(saved_app saved) {
    if (saved.size() != shards.size()) saved = resharded(saved);
    for (std::size_t i = 0; i < shards.size(); ++i) {
      shards[i].roll_back(saved[i]);
      REQUIRE(shards[i].apply(start_command{}).success);
    }
  }

  std::deque<worker_shard> shards;

 private:
  static void handle_first(worker_shard& s, const std::string& key, keys_by_item& keys) {
    const auto turn = s.turn_of(key);
    const auto& item = turn.at("items").at(0);
    const auto kind = item.at("kind").get<std::string>();
    const auto line = item.value("params", json::object()).value("line", "");
    const auto name = kind + ' ' + item.value("tag", item.value("timer", line));
    REQUIRE(keys.emplace(name, item.at("idempotency_key").get<std::string>()).second);
    const auto* const value = kind == "call" ? R"([{"value":""}])" : R"([{"value":1}])";
    REQUIRE(s.finish(turn, value).empty());
  }

  [[nodiscard]] saved_app resharded(const saved_app& saved) const {
    std::deque<persistence::memory_space> states(saved.size() + shards.size());
    std::vector<decltype(states[0].view())> views;
    std::vector<const state_view*> from;
    for (std::size_t i = 0; i < saved.size(); ++i) {
      states[i].apply({saved[i].begin(), saved[i].end()});
      from.push_back(views.emplace_back(states[i].view()).get());
    }
    std::deque<persistence::memory_batch> batches;
    std::vector<state_batch*> to;
    for (auto i = saved.size(); i < states.size(); ++i) {
      to.push_back(&batches.emplace_back(states[i]));
    }
    REQUIRE(reshard(from, to, true, 1, group_level::level_4).message.empty());
    saved_app moved;
    for (std::size_t i = 0; i < shards.size(); ++i) {
      states[saved.size() + i].apply(batches[i].take_changes());
      moved.push_back(states[saved.size() + i].keys());
    }
    return moved;
  }
};

std::string action_to(const char* verb, const std::string& key, const std::string& line,
                      json more = json::object()) {
  more.update(json{{"do", verb}, {"type", "Log"}, {"key", key}, {"name", "copy"}});
  more["params"] = {{"line", line}};
  if (verb == std::string_view("request")) more["tag"] = line;
  return more.dump();
}

/// Leaves an item of every kind waiting, in every place. A workflow's step is a request.
void create_work(keyed_app& app) {
  const auto far = actor_in(3, "f");
  app.perform(actor_in(0, "r"), '[' + action_to("request", far, "answered") + ']');
  app.move_messages();
  auto& responder = app.home_of(far);
  REQUIRE(responder.finish(responder.turn_of(far), R"([{"value":1}])").empty());
  app.perform(actor_in(0, "s"),
              '[' + action_to("send", far, "far") + ',' +
                  action_to("send", actor_in(0, "n"), "near") + ',' +
                  action_to("send", far, "far later", {{"delay_ms", 50}}) + ',' +
                  action_to("send", actor_in(0, "n"), "near later", {{"delay_ms", 50}}) + ',' +
                  action_to("request", far, "step") + ',' +
                  action_to("request", actor_in(0, "q"), "slow", {{"timeout_ms", 50}}) + R"(,
                  {"do":"set_timer","timer":"once","name":"copy","after_ms":50},
                  {"do":"set_timer","timer":"every","name":"copy","every_ms":60000},
                  {"do":"set_timer","timer":"cron","name":"copy","cron":"* * * * *"}])");
  responder.call(responder.call_of(far, "pending"));
}

/// Returns false if one of the keys is not new.
bool add_keys(std::set<std::string>& seen, const keys_by_item& keys) {
  return std::ranges::all_of(keys, [&](const auto& one) {
    return one.second.size() == 32 && seen.insert(one.second).second;
  });
}

}  // namespace

TEST_CASE("an item keeps its key in a restored app, and new work gets new keys") {
  const auto level = GENERATE(group_level::level_3, group_level::level_4);
  const auto saved_count = GENERATE(1U, 2U);
  const auto count = GENERATE(1U, 2U, 4U);
  CAPTURE(level, saved_count, count);
  keyed_app lost(saved_count, level);
  create_work(lost);
  const auto saved = lost.back_up();
  keyed_app restored(count, group_level::level_4, 8);
  restored.restore(saved);

  auto before = lost.handle_all(minute_ms);
  auto after = restored.handle_all(minute_ms);
  REQUIRE(before.size() == 14);
  std::set<std::string> seen;
  CHECK(add_keys(seen, before));
  // Its handler has run again, and may have returned something else.
  CHECK(seen.insert(after.at("response step")).second);
  after["response step"] = before.at("response step");
  CHECK(after == before);

  before = lost.handle_all(minute_ms);
  CHECK(before.size() == 2);  // the repeating timers
  CHECK(add_keys(seen, before));
  CHECK(restored.handle_all(minute_ms) == before);

  for (auto* const app : {&lost, &restored}) {
    create_work(*app);  // with the same IDs and times
    CHECK(add_keys(seen, app->handle_all(minute_ms)));
  }
}

TEST_CASE("the key of a repeating timer's run does not depend on the runs that were missed") {
  keyed_app lost(1);
  lost.perform("a", R"([{"do":"set_timer","timer":"t","name":"copy","every_ms":60000}])");
  keyed_app restored(1, group_level::level_4, 8);
  restored.restore(lost.back_up());
  const auto first = lost.handle_all(minute_ms);
  const auto missed = lost.handle_all(minute_ms);
  const auto third = lost.handle_all(minute_ms);
  CHECK(restored.handle_all(2 * minute_ms) == first);
  CHECK(restored.handle_all(minute_ms) == third);
  CHECK(missed != third);
}

TEST_CASE("equal timers of level 3 have different keys in different clusters") {
  std::set<std::string> seen;
  for (const std::uint64_t origin : {7, 8}) {
    keyed_app app(1, group_level::level_3, origin);
    app.perform("a", R"([{"do":"set_timer","timer":"t","name":"copy","cron":"* * * * *"}])");
    app.back_up();
    CHECK(add_keys(seen, app.handle_all(minute_ms)));
  }
}

TEST_CASE("level 3 stores keys only in inboxes, and the upgrade changes none of them") {
  keyed_app app(2, group_level::level_3);
  create_work(app);
  auto& first = app.shards[0];
  const auto owner = actor_in(0, "s");
  auto scheduled = first.read<inspect_reply>(inspect_query{{"Log", owner}}).pending;
  std::erase_if(scheduled, [&](const auto& item) { return item.time_ms <= first.stamp.time_ms; });
  REQUIRE(scheduled.size() == 6);
  for (const auto& item : scheduled) CHECK(item.effect_key.empty());
  const auto batch = first.read<batches_reply>(batches_query{{{1, 0}}}).batches.at(0).command;
  const auto sent = std::get<receive_command>(decode_command(batch).value().command);
  for (const auto& message : sent.messages) CHECK(message.item.value().effect_key.empty());

  first.advance(minute_ms);
  const auto near = first.turn_of(actor_in(0, "n"));
  REQUIRE(near["items"].size() == 2);
  const auto timer = first.turn_of(owner);
  app.back_up();
  CHECK(first.turn_of(owner)["items"] == timer["items"]);
  CHECK(first.turn_of(actor_in(0, "n"))["items"] == near["items"]);
  first.finish(near, "[{},{}]");  // it was running during the upgrade
  CHECK(first.turn_of(actor_in(0, "n")).is_null());
}

TEST_CASE("a turn of a lost history does not commit although its last item has the same key") {
  keyed_app app(1);
  app.handle_all(0);
  app.perform("a", '[' + action_to("send", "b", "later", {{"delay_ms", 50}}) + ']');
  const auto saved = app.back_up();
  auto& s = app.shards[0];
  const auto turn_after = [&s](const std::string& line) {
    s.call(s.call_of("b", line));
    s.advance(50);
    return s.turn_of("b");
  };
  const auto stale = turn_after("lost");
  app.restore(saved);
  const auto current = turn_after("kept");
  REQUIRE(stale["items"][1]["idempotency_key"] == current["items"][1]["idempotency_key"]);
  s.finish(stale, R"([{"value":"","state":{"lines":["lost"]}},{}])");
  CHECK(s.lines("b").empty());
  s.finish(current, R"([{"value":"","state":{"lines":["kept"]}},{}])");
  CHECK(s.lines("b") == std::vector<std::string>{"kept"});
}

TEST_CASE("the error that replaces a purged response has a key of its own") {
  keyed_app app(1);
  auto& s = app.shards[0];
  app.perform("a", '[' + action_to("request", "b", "x") + ']');
  s.finish(s.turn_of("b"), R"([{"value":1}])");
  const auto purged = s.turn_of("a")["items"][0];
  REQUIRE(s.apply(control_command{actor_action::purge, {"Log", "a"}}).success);
  s.advance(0);
  const auto error = s.turn_of("a")["items"][0];
  CHECK(error.contains("error"));
  CHECK(error["idempotency_key"] != purged["idempotency_key"]);
}

}  // namespace troupe::durable::worker_test
