#include <catch2/catch.hpp>
#include <climits>
#include <random>

#include "codec/applied_level.hpp"
#include "groups/index_margin.hpp"
#include "persistence/memory_state.hpp"
#include "processors/kv/messages.hpp"
#include "processors/kv/store.hpp"
#include "tests/processors/applied_group.hpp"

namespace kv_store_test {

using namespace troupe;
using namespace std::chrono_literals;
namespace kv = processors::kv;
using kv::check;
using kv::step;

class counting_batch final : public state_batch {
 public:
  counting_batch(state_batch& to, int& reads) : to_(to), reads_(reads) {}
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    ++reads_;
    return to_.get(key);
  }
  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    ++reads_;
    to_.scan(prefix, from, visit);
  }
  void put(std::string_view key, std::string_view value) override { to_.put(key, value); }
  void erase(std::string_view key) override { to_.erase(key); }

 private:
  state_batch& to_;
  int& reads_;
};

/// Counts the rows that it is asked for or visits. Its reads fail once `rows_max` is reached.
class counting_view final : public state_view {
 public:
  explicit counting_view(const persistence::memory_state& of, int rows_max = INT_MAX)
      : whole_(of.view()), rows_max_(rows_max) {}
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    if (++rows > rows_max_) return std::nullopt;
    return whole_->get(key);
  }
  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    whole_->scan(prefix, from,
                 [&](auto key, auto value) { return ++rows <= rows_max_ && visit(key, value); });
  }

  mutable int rows = 0;

 private:
  std::unique_ptr<state_view> whole_;
  int rows_max_;
};

/// A store whose entries get the time `now_ms`.
struct rig : durable::store_listener {
  explicit rig(durable::shard_limits limits = {}) : store(*this, limits) {}
  void committed(const durable::store_commit& commit) override { last_commit = commit; }
  void leadership_changed(bool /*is_leading*/) override {}

  reply apply(std::string data) {
    durable::set_stamp(data, {now_ms, 7});
    command entry{raft::log_index{++index}, raft::term{1}, raft::bytes(std::move(data))};
    const codec::applying_at applying(level);
    const auto write = state->begin();
    write->set_savepoint();
    counting_batch batch(*write, reads);
    auto replied = store.apply(entry, batch);
    if (!replied.success) write->rollback();
    REQUIRE(write->commit({entry.index, entry.term, {}}).ok());
    store.committed();
    return replied;
  }
  void restore(const persistence::memory_keys& keys) {
    index += groups::index_margin;
    // `keys` may belong to the old state.
    const auto old = std::exchange(state, std::make_unique<persistence::memory_state>());
    const auto write = state->begin();
    for (const auto& [key, value] : keys) write->put(key, value);
    REQUIRE(write->commit({raft::log_index{index}, raft::term{1}, {}}).ok());
    store.loaded(*state->view());
  }

  reply send(const kv::transaction& t, const std::string& key = {}, const std::string& user = {}) {
    return apply(durable::encode(durable::call_command{
        .name = "transaction", .message = kv::encode(t), .caller = user, .idempotency_key = key}));
  }
  kv::transaction_result run(const kv::transaction& t, const std::string& key = {},
                             const std::string& user = {}) {
    const auto replied = send(t, key, user);
    REQUIRE(replied.error.empty());
    return *kv::decode_transaction_result(
        durable::decode_reply<durable::call_reply>(replied.data)->value);
  }
  void put(std::string_view key, std::string_view value) {
    apply(kv::encode(kv::put{key, value, {}}));
  }
  void put(const std::string& key, const std::string& value, std::chrono::milliseconds ttl) {
    run({.then = {step::put(key, value, ttl)}});
  }
  void tick_at(std::uint64_t ms) {
    now_ms = ms;
    REQUIRE(apply(durable::encode(durable::tick_command{})).success);
  }
  [[nodiscard]] kv::entry get(const std::string& key) const {
    const auto replied =
        store.query(kv::encode(kv::range{.prefix = key, .is_key = true}), *state->view());
    const auto found = kv::decode_page(replied.data)->entries;
    return found.empty() ? kv::entry{} : found.front();
  }

  durable::event_cursor record() {
    const auto replied = apply(durable::encode(durable::call_command{.name = "record"}));
    return durable::decode_reply<durable::call_reply>(replied.data)->cursor;
  }
  /// Returns "more" if some of the events are left.
  std::string forget(std::uint64_t before) {
    durable::call_command call{.name = "forget"};
    durable::append_number(call.message, before);
    return durable::decode_reply<durable::call_reply>(apply(durable::encode(call)).data)->value;
  }
  /// Such as "[+a=1 -b][!c]": puts, deletes and expiries, by event.
  [[nodiscard]] std::string events(const durable::event_cursor& after, const std::string& key = {},
                                   const std::string& type = "prefix") const {
    return text_of(poll(*state->view(), {.actor = {type, key}, .after = after}));
  }
  [[nodiscard]] durable::poll_reply poll(const state_view& view,
                                         const durable::poll_query& query) const {
    const auto replied = store.query(durable::encode(query), view);
    REQUIRE(replied.error.empty());
    return *durable::decode_reply<durable::poll_reply>(replied.data);
  }
  static std::string text_of(const durable::poll_reply& polled) {
    std::string text = polled.is_expired ? "expired" : "";
    for (const auto& published : polled.events) {
      const auto event = *kv::decode_event(published.value);
      for (const auto& change : event.changes) {
        text += &change == event.changes.data() ? '[' : ' ';
        text += "+-!"[static_cast<int>(change.kind)] + change.key;
        if (change.value) text += '=' + *change.value;
      }
      text += ']';
    }
    return text;
  }

  std::unique_ptr<persistence::memory_state> state = std::make_unique<persistence::memory_state>();
  kv::store store;
  durable::store_commit last_commit;
  std::uint64_t now_ms = 1'000;
  std::uint64_t index = 0;
  codec::group_level level = codec::newest_group_level;
  int reads = 0;
};

TEST_CASE("plain commands store only their records, and a plain put reads nothing") {
  rig r;
  r.put("a", "1");
  CHECK(r.state->keys().size() == 1);
  r.put("b", "2", 1s);
  r.reads = 0;
  r.put("b", "3");
  CHECK(r.reads == 0);
}

TEST_CASE("a key expires at its deadline, once") {
  rig r;
  const auto start = r.record();
  r.put("a", "1", 500ms);
  CHECK(r.get("a").expires_ms == 1'500);
  CHECK(r.last_commit.status.next_tick_ms == 1'500);
  const auto plain = r.store.query(kv::encode(kv::get{"a"}), *r.state->view());
  CHECK(kv::decode_get_reply(plain.data)->value == "1");
  r.tick_at(1'499);
  CHECK(r.get("a").exists());
  r.tick_at(1'500);
  r.tick_at(1'500);
  CHECK_FALSE(r.get("a").exists());
  CHECK(r.events(start) == "[+a=1][!a]");
  CHECK(r.last_commit.status.next_tick_ms == durable::never_ms);
}

TEST_CASE("a later put or delete replaces a key's TTL") {
  rig r;
  for (const auto* key : {"plain", "longer", "shorter", "deleted", "kept"}) r.put(key, "1", 1s);
  r.put("plain", "2");
  r.put("longer", "2", 5s);
  r.put("shorter", "2", 10ms);
  r.apply(kv::encode(kv::erase{"deleted", {}}));
  r.apply(kv::encode(kv::put{"kept", "2", {kv::condition_kind::absent, {}}}));
  CHECK(r.last_commit.status.timers == 4);
  CHECK(r.get("plain").expires_ms == 0);
  r.put("deleted", "2");
  const auto start = r.record();
  for (const auto ms : {1'010U, 2'000U, 6'000U}) r.tick_at(ms);
  CHECK(r.events(start) == "[!shorter][!kept][!longer]");
  CHECK(r.last_commit.status.timers == 0);
}

TEST_CASE("a clock that was ahead does not delay later expiries") {
  rig r;
  r.tick_at(1'000'000'000);
  r.now_ms = 2'000;
  r.put("a", "1", 1s);
  CHECK(r.get("a").expires_ms == 3'000);
}

TEST_CASE("more keys than one tick deletes all expire") {
  rig r({.entry_handlers_max = 2});
  r.run({.then = {step::put("a", "", 1s), step::put("b", "", 1s), step::put("c", "", 1s)}});
  const auto start = r.record();
  r.tick_at(2'000);
  CHECK(r.last_commit.status.next_tick_ms == 2'000);
  r.tick_at(2'000);
  CHECK(r.events(start) == "[!a !b][!c]");
}

TEST_CASE("a transaction runs one branch, by all of its conditions") {
  rig r;
  r.put("a", "1");
  const raft::log_index first{1};
  const auto holds = [&](const check& c) {
    return r.run({.conditions = {check::exists("a"), c}}).succeeded;
  };
  CHECK((holds(check::absent("b")) && !holds(check::absent("a")) && !holds(check::exists("b"))));
  CHECK((holds(check::has_version("a", first)) && !holds(check::has_version("b", {}))));
  CHECK((holds(check::has_value("a", "1")) && !holds(check::has_value("b", ""))));

  const auto start = r.record();
  const kv::transaction move{{check::has_value("a", "1"), check::has_version("a", first)},
                             {step::put("a", "2"), step::erase("none"), step::put("b", "1")},
                             {step::put("c", "x"), step::get("c"), step::erase("c")}};
  const auto won = r.run(move);
  CHECK((won.succeeded && !won.results.at(1).exists()));
  CHECK(r.get("b").version == won.version);
  const auto lost = r.run(move);
  CHECK((!lost.succeeded && lost.found_version == won.version));
  CHECK(lost.results.at(1).value == "x");
  CHECK(r.events(start) == "[+a=2 +b=1][+c=x -c]");
}

TEST_CASE("a rejected transaction changes nothing") {
  rig r;
  r.put("big", std::string(kv::value_bytes_max, 'x'));
  r.record();
  const auto before = r.state->keys();
  const auto error_of = [&](std::vector<step> steps) {
    steps.insert(steps.begin(), step::put("a", "1", 1s));
    return r.send({.then = steps}, "key").error;
  };
  CHECK(error_of({3, step::get("big")}) ==
        "transaction: returns more than 8388608 bytes of values");
  CHECK(error_of({step::put("b", "", 0s)}).starts_with("ttl_ms:"));
  CHECK(error_of({step::put("b", "", -1s)}).starts_with("ttl_ms:"));
  CHECK(error_of({step::get("")}) == "key: is empty");
  CHECK(r.send({.conditions = {17, check::exists("big")}}).code == error_code::too_large);
  CHECK_FALSE(r.send({{64, check::absent("a")}, {65, step::get("a")}}).success);
  CHECK((r.state->keys() == before));
  CHECK(r.run({{64, check::absent("a")}, {64, step::get("a")}}).succeeded);
}

TEST_CASE("a repeated idempotency key returns the first response for a day") {
  rig r;
  r.level = GENERATE(codec::group_level::level_2, codec::group_level::level_3);
  const kv::transaction lock{{check::absent("lock")}, {step::put("lock", "me")}};
  const auto first = r.run(lock, "k");
  const char row_kind = r.level == codec::group_level::level_2 ? 'i' : 'K';
  CHECK(r.state->keys().lower_bound({row_kind})->first.front() == row_kind);
  r.restore(r.state->keys());
  const auto repeated = r.run(lock, "k");
  CHECK((repeated.succeeded && repeated.version == first.version));
  CHECK(r.send({.then = {step::erase("lock")}}, "k").code == error_code::invalid_argument);
  CHECK_FALSE(r.run(lock, "k", "another user").succeeded);
  r.tick_at(86'400'999);
  CHECK(r.run(lock, "k").succeeded);
  r.tick_at(86'401'000);
  CHECK_FALSE(r.run(lock, "k").succeeded);
}

TEST_CASE("a watch gets the effective changes of its keys, and small values") {
  rig r;
  const auto start = r.record();
  r.restore(r.state->keys());
  r.put("a", "1");
  r.put("b", "a");
  r.apply(kv::encode(kv::put{"a", "2", {kv::condition_kind::absent, {}}}));
  r.apply(kv::encode(kv::erase{"absent", {}}));
  r.run({.then = {step::put("ab", std::string(65'537, 'x')), step::put("ba", "2")}});
  CHECK(r.last_commit.keys == std::vector<std::string>{"ab", "ba"});
  r.apply(kv::encode(kv::erase{"a", {}}));
  CHECK(r.events(start, "a") == "[+a=1][+ab][-a]");
  CHECK(r.events(start, "a", "key") == "[+a=1][-a]");
}

TEST_CASE("a poll reads no event that another poll has read") {
  rig r;
  const auto start = r.record();
  for (int i = 0; i < 1'200; ++i) r.put("k" + std::to_string(i % 600), std::to_string(i));
  CHECK(r.events(start, "k1", "key") == "[+k1=1][+k1=601]");
  r.put("k511", "new");
  const counting_view view(*r.state);
  CHECK(rig::text_of(r.poll(view, {.actor = {"key", "k511"}, .after = start})) ==
        "[+k511=511][+k511=1111][+k511=new]");
  CHECK(view.rows < 20);
}

TEST_CASE("a poll gets the events of its own view, also after a poll of a newer one") {
  rig r({.event_bytes_max = 300});
  const auto start = r.record();
  r.put("a", "1");
  r.put("a", "2");
  const auto older = r.state->view();
  const auto second = r.last_commit.cursor;
  r.put("a", "3");
  r.put("a", "4");
  CHECK(r.events(start) == "expired");
  CHECK(r.events(second) == "[+a=3][+a=4]");
  CHECK(r.poll(*older, {.actor = {"key", "a"}, .after = second}).events.empty());
  const auto polled = r.poll(*older, {.actor = {"key", "a"}, .after = start});
  CHECK(rig::text_of(polled) == "[+a=1][+a=2]");
  CHECK(polled.cursor == second);
  CHECK(r.events(second) == "[+a=3][+a=4]");
}

TEST_CASE("a poll whose read fails does not change the events of later polls") {
  rig r;
  const auto start = r.record();
  for (const auto* key : {"c", "b", "a", "d", "e", "f"}) r.put(key, "1");
  const durable::poll_query query{.actor = {"key", "a"}, .after = start};
  CHECK_THROWS(r.store.query(durable::encode(query), counting_view(*r.state, 5)));
  CHECK(r.events(start, "a", "key") == "[+a=1]");
  CHECK(r.events(start, "c", "key") == "[+c=1]");
}

/// Fails to read the head row, and reads all others.
class headless_view final : public state_view {
 public:
  explicit headless_view(const persistence::memory_state& of) : whole_(of.view()) {}
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    if (key != "H") return whole_->get(key);
    failure_ = {persistence::status_code::lacking, "too many open files"};
    return std::nullopt;
  }
  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    whole_->scan(prefix, from, visit);
  }
  [[nodiscard]] persistence::status read_status() const override { return failure_; }

 private:
  std::unique_ptr<state_view> whole_;
  mutable persistence::status failure_;
};

TEST_CASE("a poll that cannot read the head row does not renumber the events of later polls") {
  rig r({.event_bytes_max = 60'000});
  r.level = codec::group_level::level_7;
  auto after = r.record();
  for (int number = 1; number <= 800; ++number) {
    // The next puts drop about 80 events, which the shard row still counts.
    if (number == 701) r.level = codec::newest_group_level;
    r.put("a", std::to_string(number));
  }
  const durable::poll_query first{.actor = {"key", "a"}, .after = after, .limit = 1};
  CHECK_THROWS(r.store.query(durable::encode(first), headless_view(*r.state)));
  after.event = 200;
  const auto polled = r.poll(*r.state->view(), {.actor = {"key", "a"}, .after = after, .limit = 1});
  CHECK(rig::text_of(polled) == "[+a=200]");
}

TEST_CASE("a poll gets the events of a snapshot that has replaced wrong data") {
  rig wrong;
  rig right;
  const auto start = wrong.record();
  REQUIRE(right.record() == start);
  wrong.put("a", "wrong");
  right.put("a", "right");
  CHECK(wrong.events(start) == "[+a=wrong]");
  wrong.restore(right.state->keys());
  CHECK(wrong.events(start) == "[+a=right]");
}

/// The changes of each event that a store has recorded.
struct event_model {
  [[nodiscard]] std::string text(std::uint64_t from, const kv::watched_keys& watched) const {
    std::string all;
    for (auto number = from; number <= puts.size(); ++number) {
      std::string one;
      for (const auto& put : puts[number - 1]) {
        if (!watched.contains(put.key)) continue;
        one += (one.empty() ? "[+" : " +") + put.key + '=' + put.value;
      }
      if (!one.empty()) all += one + ']';
    }
    return all;
  }

  std::vector<std::vector<step>> puts;
};

TEST_CASE("polls get what a model has, through an upgrade, rejections, restores and limits") {
  const auto seed = GENERATE(1U, 2U);
  CAPTURE(seed);
  std::mt19937 generator(seed);
  const auto below = [&](std::uint64_t end) -> std::uint64_t { return generator() % end; };
  const auto any_put = [&] {
    const auto key = std::to_string(below(30));
    const auto size = below(20) == 0 ? 3'000 : below(100);
    return step::put(key, std::string(size, static_cast<char>('a' + below(26))));
  };
  constexpr std::uint64_t bytes_max = 400U << 10U;
  rig r({.event_bytes_max = bytes_max});
  r.level = codec::group_level::level_7;
  r.record();
  event_model model;
  std::uint64_t forgotten = 1;
  const auto check_poll = [&] {
    const auto view = r.state->view();
    const auto status = r.store.query(durable::encode(durable::status_query{}), *view);
    const auto kept = durable::decode_reply<durable::shard_status>(status.data)->events;
    const auto oldest = model.puts.size() + 1 - kept.count;
    REQUIRE(kept.bytes < bytes_max + 1'000);
    REQUIRE((oldest == forgotten || (oldest > forgotten && kept.bytes > bytes_max - 10'000)));

    const auto key = std::to_string(below(4));
    const kv::watched_keys watched{key, below(2) == 0};
    durable::poll_query query{.actor = {watched.is_key ? "key" : "prefix", key}, .limit = 50};
    const auto end = r.poll(*view, query).cursor;
    REQUIRE(end.event == model.puts.size() + 1);
    query.after = end;
    if (oldest > 1) {
      query.after->event = oldest - 1;
      REQUIRE(r.poll(*view, query).is_expired);
    }
    const auto from = below(4) == 0 ? oldest : oldest + below(kept.count + 1);
    query.after->event = from;
    std::string text;
    while (query.after != end) {
      const auto polled = r.poll(*view, query);
      text += rig::text_of(polled);
      query.after = polled.cursor;
    }
    REQUIRE((text == model.text(from, watched)));
  };

  for (int i = 1; i <= 3'000; ++i) {
    if (i == 600) r.level = codec::newest_group_level;
    if (i % 10 == 0) {
      r.run({.then = model.puts.emplace_back(std::vector{any_put(), any_put(), any_put()})});
    } else {
      const auto put = model.puts.emplace_back(1, any_put()).front();
      r.put(put.key, put.value);
    }
    if (i % 70 == 0) REQUIRE_FALSE(r.send({.then = {any_put(), step::get("")}}).success);
    if (i % 100 == 0) check_poll();
    if (i % 700 == 0) {
      const auto backup = r.state->keys();
      const auto before = r.last_commit.cursor;
      r.put("1", "lost");
      REQUIRE(r.events(before) == "[+1=lost]");
      r.restore(backup);
    }
    if (i == 800 || i == 3'000) {
      forgotten = i == 800 ? 100 : 2'900 + below(100);
      REQUIRE(r.forget(forgotten).empty());
      check_poll();
    }
  }
}

TEST_CASE("a cursor expires with the first event after it, whatever its key") {
  rig r({.event_bytes_max = 200});
  const auto start = r.record();
  r.put("a", "1");
  const auto second = r.last_commit.cursor;
  r.put("b", "2");
  CHECK(r.events(start, "a") == "[+a=1]");
  r.put("a", "3");
  CHECK(r.events(start, "a") == "expired");
  CHECK(r.events(second, "a") == "[+a=3]");
}

TEST_CASE("from level 5, the store forgets the events before a cursor in bounded entries") {
  const auto level = GENERATE(codec::group_level::level_5, codec::newest_group_level);
  rig r({.tick_rows_max = 1});
  r.level = level;
  const auto start = r.record();
  r.put("a", "1");
  r.put("a", "2");
  const auto read = r.last_commit.cursor;
  r.put("a", "3");
  std::string before(sizeof read.event, '\0');
  before.back() = static_cast<char>(read.event);
  const auto forget = durable::encode(durable::call_command{.name = "forget", .message = before});
  r.level = codec::group_level::level_4;
  CHECK(r.apply(forget).error == "'kv' is the key-value store, not an app");
  r.level = level;
  for (const auto* left : {"more", "", ""}) {
    CHECK(durable::decode_reply<durable::call_reply>(r.apply(forget).data)->value == left);
  }
  CHECK(r.events(start) == "expired");
  CHECK(r.events(read) == "[+a=3]");
}

/// Such as "Hkm" for three rows.
std::string kinds_of_rows(const rig& r) {
  std::string kinds;
  for (const auto& [key, value] : r.state->keys()) kinds += key.front();
  return kinds;
}

TEST_CASE("a recorded put reuses a few rows, and only a full page gets a new one") {
  rig r({.event_bytes_max = 200U << 10U});  // three events fill a page
  const auto start = r.record();
  r.put("a", "1");
  const auto shard_row = r.state->keys().at("m");
  r.reads = 0;
  r.put("a", "2");
  CHECK(r.reads == 1);
  CHECK(kinds_of_rows(r) == "HJJhkm");
  for (const auto* value : {"3", "4", "5", "6", "7"}) r.put("a", value);
  CHECK(kinds_of_rows(r) == "GGHJJhkm");
  CHECK(r.state->keys().at("m") == shard_row);
  CHECK(r.events(start) == "[+a=1][+a=2][+a=3][+a=4][+a=5][+a=6][+a=7]");
}

TEST_CASE("a plain put leaves the deadlines that the driver sees, also after a restore") {
  rig r;
  const auto start = r.record();
  r.put("a", "1", 500ms);
  r.restore(r.state->keys());
  r.put("b", "2");
  CHECK(r.last_commit.status.next_tick_ms == 1'500);
  r.tick_at(1'500);
  CHECK(r.events(start) == "[+a=1][+b=2][!a]");
}

TEST_CASE("no row has a forgotten event, and the later ones stay") {
  const auto before = GENERATE(range(1, 10));
  CAPTURE(before);
  rig r({.event_bytes_max = 200U << 10U});
  r.level = codec::group_level::level_7;
  auto kept = r.record();
  std::string later;
  for (int number = 1; number < 9; ++number) {
    if (number == 2) r.level = codec::newest_group_level;
    const auto value = (number < before ? "secret" : "public") + std::to_string(number);
    r.put("a", value);
    if (number >= before) later += "[+a=" + value + ']';
  }
  r.put("a", "last");
  kept.event = static_cast<std::uint64_t>(before);
  CHECK(r.forget(kept.event).empty());
  for (const auto& [key, value] : r.state->keys()) CHECK_FALSE(value.contains("secret"));
  r.put("b", "next");
  CHECK(r.events(kept) == later + "[+a=last][+b=next]");
}

TEST_CASE("a cursor from history that a restore lost stays expired, even in the same term") {
  rig r;
  const auto start = r.record();
  const auto backup = r.state->keys();
  r.put("lost", "1");
  const auto lost = r.last_commit.cursor;
  r.restore(backup);
  r.put("a", "1");
  r.put("b", "2");
  CHECK(r.events(lost) == "expired");
  CHECK(r.events(start) == "[+a=1][+b=2]");
}

TEST_CASE("a command without a stamp is rejected exactly as by the plain processor") {
  rig r;
  r.now_ms = 0;
  const auto bytes = durable::encode(durable::call_command{.name = "record"});
  const auto replied = r.apply(bytes);
  CHECK(replied.error == test::applied_group<processors::key_value>().apply(bytes).error);
  CHECK(r.state->keys().empty());
}

TEST_CASE("a stamped command below its level is rejected exactly as by the plain processor") {
  rig r;
  const bool is_of_level_3 = GENERATE(false, true);
  r.level = is_of_level_3 ? codec::group_level::level_2 : codec::group_level::level_1;
  const auto bytes = is_of_level_3 ? durable::encode(durable::restore_command{{1, true}})
                                   : durable::encode(durable::call_command{.name = "record"});
  CHECK(r.apply(bytes).error == test::applied_group<processors::key_value>().apply(bytes).error);
  CHECK(r.state->keys().empty());
}

TEST_CASE("the formats of transactions, events and expiring records are stable") {
  using test::hex;
  const kv::transaction sent{{check::absent("a")}, {step::put("a", "v", 5ms)}};
  CHECK(hex(kv::encode(sent)) == "96010105919400c4016100c400919400c40161c40176910590");
  rig r;
  CHECK(hex(kv::encode(r.run(sent))) == "97010305c301009194c4016101c400cd03ed");
  CHECK(hex(r.state->keys().at("ka")) == "02000000000000000100000000000003ed76");
  const kv::event event{raft::log_index{1}, {{kv::change_kind::put, "a", "v", 9}}};
  CHECK(hex(kv::encode(event)) == "9501030701919400c4016191c4017609");
  CHECK(hex(kv::encode(kv::range{"a", "b", 3})) == "97010206c2c40161c4016203");
  CHECK(hex(kv::encode(kv::page{{r.get("a")}})) == "950103069194c4016101c40176cd03ed90");
}

TEST_CASE("the rows of events are stable below level 8 and from it") {
  using test::hex;
  const auto row_of = [](const rig& of, std::string key, std::uint64_t number) {
    durable::append_number(key, number);
    return hex(of.state->keys().at(key));
  };
  // The put of a=1 at an index below 128.
  const auto event_at = [](const std::string& index) {
    return "95010307" + index + "919400c4016191c4013100";
  };
  rig r({.event_bytes_max = 200U << 10U});
  r.level = codec::group_level::level_7;
  const auto start = r.record();
  r.put("a", "1");
  CHECK(kinds_of_rows(r) == "ehkmn");
  CHECK(row_of(r, std::string("e\0\0\0\0", 5), 1) == "00c410" + event_at("02"));

  r.level = codec::newest_group_level;
  for (int i = 0; i < 4; ++i) r.put("a", "1");
  CHECK(kinds_of_rows(r) == "GHJJehkmn");
  CHECK(row_of(r, "G", 2) ==
        "c410" + event_at("03") + "c410" + event_at("04") + "c410" + event_at("05"));
  CHECK(row_of(r, "J", 0) == event_at("06"));
  std::string head;
  const std::vector<std::uint64_t> numbers{1, start.history, 6, 1, 6, 1, 5, 400, 1, 80};
  for (const auto number : numbers) durable::append_number(head, number);
  CHECK(hex(r.state->keys().at("H")) == hex(head));
}

}  // namespace kv_store_test
