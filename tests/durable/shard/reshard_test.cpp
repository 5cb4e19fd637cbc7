// An app's states are moved into another number of shards.
#include "durable/reshard/reshard.hpp"

#include <catch2/catch.hpp>
#include <deque>
#include <map>
#include <set>
#include <sstream>

#include "durable/shard/storage/shard_write.hpp"
#include "tests/durable/shard/ticket_app.hpp"

namespace troupe::durable::shard_test::resharded {
namespace {

using namespace std::chrono_literals;
using definition = std::shared_ptr<const app_definition>;

constexpr int actor_count = 12;
constexpr std::uint64_t day_ms = 86'400'000;

std::string key_of(int n) {
  return std::to_string(n % actor_count);
}

/// All shards of an app, between which a test carries the messages.
struct sharded_app {
  sharded_app(const definition& app, std::uint32_t count, shard_limits given = {},
              codec::group_level level = codec::newest_group_level, bool declares = true)
      : limits(given) {
    auto sharded = std::make_shared<app_definition>(*app);
    sharded->shard_count = count;
    defined = sharded;
    for (std::uint32_t i = 0; i < count; ++i) all.emplace_back(limits, defined, declares, i, level);
  }

  [[nodiscard]] std::uint32_t count() const { return defined->shard_count; }
  [[nodiscard]] actor_address address(const std::string& key) const {
    return {defined->schema.actors.begin()->first, key};
  }
  test_shard& of(const std::string& key) {
    return all[shard_of(defined->schema, address(key), count())];
  }
  call_reply call(const std::string& key, std::vector<step> steps) {
    return of(key).call(key, std::move(steps));
  }
  void run(const std::string& key, ticket_action action) {
    of(key).call({address(key), "perform", encode_value(doing(std::move(action)))});
  }
  void control(actor_action action, const std::string& key) {
    REQUIRE(of(key).apply(control_command{action, address(key)}).success);
  }
  inspect_reply inspect(const std::string& key) {
    return of(key).read<inspect_reply>(inspect_query{address(key)});
  }

  /// One batch. Returns false if the channel is empty.
  bool carry(std::uint32_t from, std::uint32_t to, bool acknowledges = true) {
    if (!all[from].status().destinations[to]) return false;
    const auto batch = all[from].read<batches_reply>(batches_query{{{to, 0}}}).batches.at(0);
    const auto reply = decode_reply<receive_reply>(all[to].apply_bytes(batch.command).data).value();
    if (acknowledges) all[from].apply(acknowledge_command{{{to, reply.received}}});
    return true;
  }
  void settle(std::uint64_t elapsed_ms = 0) {
    for (auto& one : all) one.stamp.time_ms += elapsed_ms;
    for (bool is_busy = true; std::exchange(is_busy, false);) {
      for (std::uint32_t from = 0; from < count(); ++from) {
        is_busy |= all[from].drain() > 0;
        for (std::uint32_t to = 0; to < count(); ++to) is_busy |= carry(from, to);
      }
    }
  }

  error move_into(sharded_app& next, const reshard_options& options = {}) const {
    std::vector<std::unique_ptr<state_view>> views;
    std::vector<const state_view*> from;
    from.reserve(all.size());
    for (const auto& one : all) from.push_back(views.emplace_back(one.state.view()).get());
    std::deque<persistence::memory_batch> batches;
    std::vector<state_batch*> to;
    to.reserve(next.all.size());
    for (auto& one : next.all) to.push_back(&batches.emplace_back(one.state));
    auto why = options.number == 0 ? reshard(from, to, false, 1)
                                   : reshard(from, to, false, all.front().stamp.origin,
                                             codec::group_level::level_5, options);
    for (std::size_t i = 0; auto& one : next.all) {
      one.state.apply(batches[i++].take_changes());
      one.stamp = all.front().stamp;
      one.version = all.front().version;
      one.restart(next.defined);
    }
    return why;
  }
  /// Frozen with `number`, and resharded on a running cluster.
  [[nodiscard]] sharded_app live_into(std::uint32_t new_count, std::uint64_t unwanted = 0,
                                      std::uint64_t number = 9) {
    for (auto& one : all) REQUIRE(one.apply(restore_command{{number, true, true}}).success);
    sharded_app next(defined, new_count, limits, codec::newest_group_level, false);
    REQUIRE(move_into(next, {number, unwanted}).message.empty());
    return next;
  }
  /// Restored and started.
  [[nodiscard]] sharded_app into(std::uint32_t new_count) const {
    sharded_app next(defined, new_count, limits, codec::newest_group_level, false);
    REQUIRE(move_into(next).message.empty());
    next.check_counts();
    for (auto& one : next.all) {
      REQUIRE(one.apply(tick_command{}).code == error_code::refused);
      REQUIRE(one.apply(start_command{}).success);
    }
    return next;
  }

  void check_counts() const {
    std::map<actor_address, std::int64_t> unexplained_charges;
    for (const auto& one : all) {
      std::map<char, queue_size> work;
      for (const auto& [key, value] : one.state.keys()) {
        if (key[0] == 'b') {
          const auto b = decode_row<backlog>(value);
          unexplained_charges[b.actor] +=
              static_cast<std::int64_t>(b.message_bytes + b.response_bytes + b.effect_bytes);
        }
        if (std::string_view("jflD").find(key[0]) == std::string_view::npos) continue;
        const auto item = decode_row<work_item>(value);
        add_to(work[key[0]], size_of(item));
        const auto& payer = item.kind < work_kind::response ? item.sender : item.actor;
        const bool is_free = key[0] == 'l' || item.kind == work_kind::timer || payer.type.empty() ||
                             (key[0] == 'D' && item.kind == work_kind::response);
        if (!is_free) unexplained_charges[payer] -= static_cast<std::int64_t>(size_of(item));
      }
      const auto s = one.status();
      const auto& totals = s.backlogs;
      using counts = std::vector<std::uint64_t>;
      CHECK(counts{s.actors, s.timers, totals.rows, totals.next_turn - totals.first_turn,
                   totals.paused(pause_reason::by_operator).count, s.messages.count,
                   totals.inboxes.bytes, s.effects.count, s.effects.bytes, s.dead_letters.count,
                   s.dead_letters.bytes, s.idempotency_keys.count, s.lanes, s.events.count,
                   s.outgoing.count} ==
            counts{one.rows('a'), one.rows('w') + one.rows('D'), one.rows('b'), one.rows('k'),
                   one.rows('v'), one.rows('j') + one.rows('z'), work['j'].bytes, work['f'].count,
                   work['f'].bytes, work['l'].count, work['l'].bytes, one.rows('i') + one.rows('K'),
                   one.rows('c'), one.rows('n'), one.rows('u')});
    }
    std::erase_if(unexplained_charges, [](const auto& one) { return one.second == 0; });
    CHECK(unexplained_charges.empty());
  }
  [[nodiscard]] std::size_t rows(char kind) const {
    std::size_t total = 0;
    for (const auto& one : all) total += one.rows(kind);
    return total;
  }

  shard_limits limits;
  definition defined;
  std::deque<test_shard> all;
};

/// The old and the new count.
auto count_changes() {
  return Catch::Generators::values<std::pair<std::uint32_t, std::uint32_t>>(
      {{1, 4}, {4, 1}, {2, 8}, {4, 2}});
}

/// Each actor's notes, grouped by their first letter, because only one sender's are ordered.
std::map<std::string, std::string> notes_by_sender(sharded_app& app) {
  std::map<std::string, std::string> all;
  for (int n = 0; n < actor_count; ++n) {
    std::istringstream notes(app.of(key_of(n)).notes(key_of(n)));
    for (std::string note; notes >> note;) {
      const bool is_result = std::isdigit(note[0]) != 0;
      all[key_of(n) + (is_result ? note : note.substr(0, 1))] += note;
    }
  }
  return all;
}

std::string keys_where(sharded_app& app, const field_equals& condition) {
  std::multiset<std::string> keys;
  for (const auto& one : app.all) {
    const auto page = one.read<actors_reply>(
        actors_query{.type = "ticket", .conditions = {{condition.field, condition.value}}});
    keys.insert(page.keys.begin(), page.keys.end());
  }
  std::string text;
  for (const auto& key : keys) text += key + " ";
  return text;
}

}  // namespace

TEST_CASE("waiting messages and requests and timers have the same outcome in another shard count") {
  const auto [from, to] = GENERATE(count_changes());
  const auto level = GENERATE(codec::group_level::level_2, codec::group_level::level_3);
  CAPTURE(from, to, level);
  sharded_app old(probe_app(), from, {.entry_handlers_max = 2}, level);
  if (level == codec::group_level::level_3) {
    old.control(actor_action::pause, key_of(actor_count - 1));
  }
  for (int round = 0; round < 3; ++round) {
    for (int n = 0; n < actor_count - 1; ++n) {
      const auto note = static_cast<char>('a' + n) + std::to_string(round);
      old.call(key_of(n), {{verb::send, key_of(n + 1), 0, {{verb::note, note}}},
                           {verb::send, key_of(actor_count - 1), 0, {{verb::note, note}}},
                           {verb::request, key_of(n + 5), 0, {{verb::respond, "", 1}}},
                           {verb::set_timer, note, 1000 + round, {{verb::note, "T" + note}}}});
    }
    // Some messages are received and deleted, some only received, and the rest neither.
    for (std::uint32_t i = 0; i < from * from; ++i) old.carry(i / from, i % from, round == 0);
  }
  REQUIRE(old.rows(from == 1 ? (level == codec::group_level::level_2 ? 'o' : 'j') : 'u') > 0);

  auto next = old.into(to);
  for (auto* app : {&old, &next}) {
    app->settle();
    if (level == codec::group_level::level_3) {
      CHECK(app->inspect(key_of(actor_count - 1)).backlog.value().paused_ms == start_ms);
      app->control(actor_action::resume, key_of(actor_count - 1));
    }
    app->settle(2000);
  }
  CHECK(notes_by_sender(next) == notes_by_sender(old));
  CHECK(notes_by_sender(next).at("1a") == "a0a1a2");
  CHECK(next.rows('b') + next.rows('w') + next.rows('d') + next.rows('l') == 0);
  next.check_counts();
}

TEST_CASE("related actors stay together in another shard count, with their messages and keys") {
  const auto [from, to] = GENERATE(count_changes());
  auto related = std::make_shared<app_definition>(*probe_app());
  related->schema.actors.at("probe").shard_separator = "/";
  sharded_app old(related, from);
  std::vector<call_command> calls;
  for (int n = 0; n < actor_count; ++n) {
    auto& call = calls.emplace_back(test_shard::call_of(
        key_of(n) + "/a", {{verb::note, "x"},
                           {verb::send, key_of(n + 1) + "/b", 0, {{verb::note, "m"}}},
                           {verb::set_timer, "t", 1000, {{verb::note, "t"}}}}));
    call.idempotency_key = "k";
    old.of(key_of(n)).call(call);
  }

  auto next = old.into(to);
  for (const auto& call : calls) next.of(call.actor.key).call(call);
  next.settle(2000);
  for (int n = 0; n < actor_count; ++n) {
    CHECK(next.of(key_of(n)).notes(key_of(n) + "/a") == "x t");
    CHECK(next.of(key_of(n)).notes(key_of(n) + "/b") == "m");
  }
  CHECK(next.rows('a') == std::size_t{2} * actor_count);
  next.check_counts();
}

TEST_CASE("effects keep their IDs in another shard count, and no ID is issued again") {
  const auto [from, to] = GENERATE(count_changes());
  sharded_app old(probe_app(), from);
  std::set<std::string> ids;
  std::map<std::string, std::string> effect_of;
  for (int n = 0; n < actor_count; ++n) {
    effect_of[key_of(n)] = old.of(key_of(n)).response(key_of(n), {{verb::effect, "pay"}});
    ids.insert(effect_of[key_of(n)]);
  }
  old.call("1", {{verb::destroy}});
  old.call("0",
           {{verb::send, "2", 0, {{verb::reject_before, "", start_ms + 1}, {verb::note, "r"}}}});
  old.settle();

  auto next = old.into(to).into(from).into(to);
  next.call("0", {{verb::cancel_effect, "", std::stoll(effect_of["0"])}});
  next.settle(1);
  const auto letter = next.of("2").dead_letters().at(0).dead_letter_id;
  REQUIRE(next.all[shard_of_id(letter, to)].apply(resolve_command{letter, true}).success);
  next.settle();
  for (auto& one : next.all) {
    for (const auto& effect : one.effects()) {
      CHECK(effect.id <= one.status().last_effect_id);
      one.apply(effect_done_command{effect.id, effect.effect_key, {}, encode_value(effect.name)});
    }
  }
  CHECK_THAT(next.of("0").notes("0"), Catch::StartsWith(effect_of["0"] + "!the effect was cancel"));
  CHECK_FALSE(next.inspect("1").exists);
  CHECK(next.of("2").notes("2") == "r " + effect_of["2"] + "=charge");
  CHECK(next.rows('b') + next.rows('f') + next.rows('l') + next.rows('N') == 0);
  for (int n = 0; n < actor_count; ++n) {
    CHECK(ids.insert(next.of(key_of(n)).response(key_of(n), {{verb::effect, "pay"}})).second);
  }
}

TEST_CASE("no call runs twice in another shard count, revisions rise and cursors expire") {
  const auto [from, to] = GENERATE(count_changes());
  sharded_app old(probe_app(), from);
  std::vector<call_command> calls;
  std::vector<call_reply> replies;
  for (int n = 0; n < 2 * actor_count; ++n) {
    auto& call = calls.emplace_back(test_shard::call_of(
        key_of(n), {{verb::note, "x"}, {verb::publish, "e"}, {verb::respond, "", 600}}));
    if (n < actor_count) call.idempotency_key = "k";
    call.id = {std::string(lane_bytes, static_cast<char>(n)), 1,
               old.of(key_of(n)).status().position};
    replies.push_back(old.of(key_of(n)).call(call));
  }

  auto next = old.into(to);
  for (int n = 0; n < 2 * actor_count; ++n) {
    auto& shard = next.of(key_of(n));
    const auto again = shard.call(calls[n]);
    CHECK((n < actor_count ? again.value == replies[n].value : again.is_stale));
    CHECK(shard.notes(key_of(n)) == "x x");
    CHECK(shard.read<poll_reply>(poll_query{calls[n].actor, replies[n].cursor}).is_expired);
  }
  for (int n = actor_count; n < 2 * actor_count; ++n) {
    auto& shard = next.of(key_of(n));
    const auto now = shard.read<poll_reply>(poll_query{calls[n].actor}).cursor;
    calls[n].id.position = shard.call(calls[n]).position;
    CHECK(shard.call(calls[n]).revision > replies[n].revision);
    CHECK(shard.read<poll_reply>(poll_query{calls[n].actor, now}).events.size() == 1);
  }
  next.settle(30 * day_ms);
  for (const auto& one : next.all) CHECK(one.status().idempotency_keys.bytes == 0);
  CHECK(next.rows('i') + next.rows('K') + next.rows('x') == 0);
}

TEST_CASE("the keys of a period follow their slots, and periods with one end are merged") {
  sharded_app old(probe_app(), 4);
  const auto key_in = [](std::uint64_t period, std::uint32_t slot) {
    return row_key(row_kind::period_key, period) + static_cast<char>(slot >> 8U) +
           static_cast<char>(slot) + std::string(14, 'h');
  };
  for (std::uint32_t i = 0; i < 4; ++i) {
    auto record = load_shard(*old.all[i].state.view());
    persistence::memory_changes rows;
    for (const std::uint64_t end_ms : {day_ms, 2 * day_ms + i}) {
      const auto id = take_id(record.status.next_id, record.status.place);
      record.key_periods.push_back({.end_ms = end_ms, .id = id, .keys = {1, 26}});
      rows[key_in(id, (i << 14U) + 0x3fff)] = "v";
    }
    rows[key_in(take_id(record.status.next_id, record.status.place), i << 14U)] = "expired";
    rows[row_key(row_kind::shard)] = encode_fields(record);
    old.all[i].state.apply(std::move(rows));
  }

  const auto next = old.into(2);
  for (std::uint32_t i = 0; i < 2; ++i) {
    const auto record = load_shard(*next.all[i].state.view());
    REQUIRE(record.key_periods.size() == 3);
    CHECK(record.key_periods[0].keys.bytes == std::uint64_t{2} * 26);
    CHECK(record.key_periods[2].end_ms == 2 * (day_ms + i) + 1);
    CHECK(record.status.idempotency_keys.bytes == std::uint64_t{4} * 26);
    CHECK(next.all[i].state.keys().contains(key_in(record.key_periods[0].id, (i << 15U) + 0x7fff)));
  }
}

TEST_CASE("tables follow their actors into another shard count, and garbage does not") {
  const auto [from, to] = GENERATE(count_changes());
  sharded_app old(tickets(), from);
  for (int n = 0; n < actor_count; ++n) {
    old.run(key_of(n), [](context& c, ticket&) { c.table<int>("t").put("old", 0); });
    old.run(key_of(n), [n](context& c, ticket&) {
      if (n % 2 == 0) c.table<int>("t").clear();
      n == 1 ? c.destroy() : c.table<int>("t").put("own", n);
    });
  }
  auto& describing = old.all.back();
  describing.apply(*describing.summary.status.unrecorded);

  auto next = old.into(to);
  old.settle();
  CHECK(next.rows('t') == old.rows('t'));
  CHECK(next.rows('T') - to == old.rows('T') - 1);
  for (int n = 0; n < actor_count; ++n) {
    std::pair<int, std::size_t> found;
    next.run(key_of(n), [&](context& c, ticket&) {
      found = {c.table<int>("t").get("own").value_or(-1), c.table<int>("t").count()};
    });
    CHECK(found == (n == 1 ? decltype(found){-1, 0} : decltype(found){n, 1 + n % 2}));
  }
}

TEST_CASE("indexes, expiry, run counts and start messages continue in another shard count") {
  const auto [from, to] = GENERATE(count_changes());
  ticket_options options{.indexes = {"phase"}, .expiry_ms = day_ms, .is_workflow = true};
  options.starts = {{"ticket", "0", "perform", raft::bytes(encode_value(noting("start")))}};
  sharded_app old(tickets(options), from, {.tick_rows_max = 8});
  old.settle();
  const std::string hashed(100, 'p');
  for (int n = 0; n < actor_count; ++n) {
    old.run(key_of(n), [&, n](context&, ticket& t) {
      t.phase = n % 3 == 0 ? "running" : hashed;
      t.rank = n % 2;
    });
  }
  // The new index is partly filled, and further in the first shard.
  options.version = 2;
  options.indexes.emplace_back("rank");
  options.shard_count = from;
  old.defined = tickets(options);
  for (auto& one : old.all) {
    one.restart(old.defined);
    one.version = 2;
    if (&one == &old.all.back() && from > 1) {
      sharded_app rejected(old.defined, to, {}, codec::newest_group_level, false);
      CHECK_THAT(old.move_into(rejected).message, Catch::Contains("different versions"));
    }
    one.apply(declare_command{encode_schema(old.defined->schema), one.status().place});
  }
  old.all.front().tick(0);

  auto next = old.into(to);
  CHECK(keys_where(next, {"phase", "running"}) == "0 3 6 9 ");
  CHECK(keys_where(next, {"phase", hashed}) == "1 10 11 2 4 5 7 8 ");
  next.settle();
  CHECK(keys_where(next, {"rank", 1}) == "1 11 3 5 7 9 ");
  // Once for each version, and not again for the new shards.
  CHECK(decode_value<ticket>(next.inspect("0").state).value().notes == "startstart");
  std::uint64_t running = 0;
  for (const auto& one : next.all) {
    for (const auto& runs : one.status().runs) running += runs.running;
  }
  CHECK(running == 4);
  next.settle(2 * day_ms);
  CHECK(next.rows('a') + next.rows('I') + next.rows('X') == 0);
}

TEST_CASE("delayed messages, deadlines and purges continue in another shard count") {
  const auto [from, to] = GENERATE(count_changes());
  sharded_app old(tickets(), from);
  const auto send = [&](const std::string& text) {
    old.run("0", [text](context& c, ticket&) { c.send<ticket>("1", noting(text)); });
    for (std::uint32_t i = 0; i < from * from; ++i) old.carry(i / from, i % from);
  };
  old.control(actor_action::pause, "1");
  send("purged");
  old.control(actor_action::purge, "1");
  send("kept");
  old.run("2", [](context& c, ticket&) {
    c.send_after<ticket>("3", 1s, noting("late"));
    c.request<ticket>("1", noting(" asked"), 2s);
  });

  auto next = old.into(to);
  const auto notes = [&](const std::string& key) {
    return decode_value<ticket>(next.inspect(key).state).value().notes;
  };
  next.settle(2000);
  CHECK(next.inspect("1").backlog.value().inbox.count == 2);
  next.control(actor_action::resume, "1");
  next.settle();
  CHECK(notes("1") == "kept asked");
  CHECK(notes("2") == "outcome_unknown from 1;");
  CHECK(notes("3") == "late");
  CHECK(next.rows('b') + next.rows('D') == 0);
}

TEST_CASE("a frozen shard changes nothing until it is thawed, and its errors are retriable") {
  test_shard s;
  auto stored = test_shard::call_of("a", {{verb::note, "1"}});
  stored.idempotency_key = "k";
  s.call(stored);
  REQUIRE(s.apply(restore_command{{9, true, true}}).success);
  const auto frozen = s.state.keys();
  s.restart(probe_app());
  for (const auto& sent : std::vector<shard_command>{test_shard::call_of("a", {}), tick_command{},
                                                     start_command{}, hold_command{}}) {
    CHECK(s.apply(sent).code == error_code::no_leader);
  }
  CHECK(s.apply(stored).code == error_code::outcome_unknown);
  CHECK(s.query(inspect_query{stored.actor}).code == error_code::no_leader);
  s.apply(restore_command{{8, false, true}});
  CHECK(s.state.keys() == frozen);

  s.apply(restore_command{{9, false, true}});
  s.apply(restore_command{{9, true, true}});  // delayed
  s.call("a", {{verb::note, "2"}});
  CHECK(s.notes("a") == "1 2");
}

TEST_CASE("a shard is frozen only while it runs at level 5, and is then not restored") {
  const restore_command freeze{{9, true, true}};
  sharded_app app(probe_app(), 4, {}, codec::group_level::level_4);
  CHECK(app.all[0].apply(freeze).code == error_code::no_leader);
  for (auto& one : app.all) one.level = codec::group_level::level_5;
  ++app.all[1].stamp.origin;
  CHECK(app.all[1].apply(freeze).code == error_code::refused);
  app.all[2].apply(restore_command{{5, true}});
  CHECK(app.all[2].apply(freeze).code == error_code::refused);
  app.all[2].apply(restore_command{{9, false, true}});
  CHECK(app.all[2].status().restore.is_restoring());
  REQUIRE(app.all[3].apply(freeze).success);
  CHECK_FALSE(app.all[3].apply(restore_command{{10, true}}).success);
}

TEST_CASE("a new shard ignores the delayed commands for an old shard of its name") {
  sharded_app old(probe_app(), 2);
  auto next = old.live_into(4);
  auto& first = next.all[0];
  first.apply(restore_command{{9, true, true}});
  CHECK(first.apply(declare_command{encode_schema(old.defined->schema), {0, 2}}).code ==
        error_code::no_leader);
  CHECK(first.apply(tick_command{}).success);
}

TEST_CASE("a new shard does not report the actors of the old shard of its name as missing") {
  sharded_app old(probe_app(), 2);
  auto next = old.live_into(4);
  actor_address moved{"probe", "k"};
  while (shard_of(moved.type, moved.key, 4) != 1) moved.key += 'k';
  CHECK(next.all[0].query(inspect_query{moved}).code == error_code::invalid_argument);
  CHECK(next.all[1].query(inspect_query{moved}).success);
}

TEST_CASE("a resharding keeps the replies in lanes, and a split keeps the events") {
  const auto [from, to] = GENERATE(count_changes());
  sharded_app old(probe_app(), from, {.event_bytes_max = 4'000});
  std::vector<call_command> calls;
  std::vector<call_reply> replies;
  for (int n = 0; n < actor_count; ++n) {
    auto& call = calls.emplace_back(test_shard::call_of(
        key_of(n), {{verb::note, "x"}, {verb::respond, "", n % 2 == 0 ? 1 : 600}}));
    call.id = {std::string(lane_bytes, static_cast<char>(n)), 1,
               old.of(key_of(n)).status().position};
    replies.push_back(old.of(key_of(n)).call(call));
    old.call(key_of(n), {{verb::publish, "before"}});
  }

  auto next = old.live_into(to);
  const auto poll = [&](int n) {
    return next.of(key_of(n)).read<poll_reply>(poll_query{calls[n].actor, replies[n].cursor});
  };
  for (int n = 0; n < actor_count; ++n) {
    auto& shard = next.of(key_of(n));
    CHECK(shard.call(calls[n]).value == replies[n].value);
    CHECK(shard.notes(key_of(n)) == "x");
    next.call(key_of(n), {{verb::publish, "after"}});
    CHECK(poll(n).is_expired == (to < from));
    CHECK(poll(n).events.size() == (to < from ? 0U : 2U));
  }
  // The oldest events are dropped, past the numbers of those that went to other shards.
  for (int i = 0; i < 100; ++i) next.call("0", {{verb::publish, "more"}});
  CHECK(poll(0).is_expired);
  CHECK(next.of("0").status().events.count == next.of("0").rows('n'));
  next.settle(day_ms);
  CHECK(next.rows('c') + next.rows('r') == 0);
}

TEST_CASE("an attempt with a position of an earlier shard count runs unless it may have run") {
  const auto [from, to] = GENERATE(count_changes());
  const bool is_resharded_twice = GENERATE(false, true);
  sharded_app old(probe_app(), from);
  const auto call_of = [&old](int n, char lane, const char* note) {
    auto call = test_shard::call_of(key_of(n), {{verb::note, note}});
    call.id = {std::string(lane_bytes - 1, lane) + static_cast<char>(n), 1,
               old.of(key_of(n)).status().position};
    return call;
  };
  // Their lanes are forgotten, and too old to be moved. The shards' positions differ widely.
  std::vector<call_command> early;
  for (const auto& [lane, age_ms] : {std::pair{'a', 1'000'000}, std::pair{'b', 400'000}}) {
    for (int n = 0; n < actor_count; ++n) {
      old.of(key_of(n)).call(early.emplace_back(call_of(n, lane, "x")));
    }
    old.settle(age_ms);
    for (int i = 0; i < 100; ++i) old.call("0", {});
  }
  std::vector<call_command> lost;
  std::vector<call_command> delayed;
  for (int n = 0; n < actor_count; ++n) {
    old.call(key_of(n), {});
    lost.push_back(call_of(n, 'c', "y"));
    delayed.push_back(call_of(n, 'd', "z"));
  }

  auto between = old.live_into(to);
  auto next = is_resharded_twice ? between.live_into(from, 0, 10) : std::move(between);
  const auto repeat = [&next](const call_command& call) {
    return next.of(call.actor.key).call(call);
  };
  for (const auto& call : early) CHECK(repeat(call).is_stale);
  for (const auto& call : lost) {
    CHECK_FALSE(repeat(call).is_stale);
    CHECK_FALSE(repeat(call).is_stale);
    CHECK(next.of(call.actor.key).notes(call.actor.key) == "x x y");
  }
  next.settle(day_ms);
  for (const auto& call : lost) CHECK(repeat(call).is_stale);
  for (const auto& call : delayed) CHECK(repeat(call).is_stale);
}

TEST_CASE("a new shard is the same whichever other shards its node builds") {
  sharded_app old(probe_app(), 4);
  for (int n = 0; n < actor_count; ++n) {
    old.call(key_of(n),
             {{verb::send, key_of(n + 1), 0, {{verb::note, "m"}}}, {verb::publish, "e"}});
  }
  const auto to = GENERATE(2U, 8U);
  const auto whole = old.live_into(to);
  for (std::uint32_t i = 0; i < to; ++i) {
    const auto part = old.live_into(to, ~(std::uint64_t{1} << i));
    CHECK(part.all[i].state.keys() == whole.all[i].state.keys());
    CHECK(part.rows('a') < whole.rows('a'));
  }
}

TEST_CASE("an app that has never started stays empty, and unknown rows are rejected") {
  const auto empty = [](std::uint32_t count) {
    return sharded_app(probe_app(), count, {}, codec::newest_group_level, false);
  };
  auto next = empty(2);
  CHECK(empty(1).move_into(next).code == error_code::ok);
  CHECK(next.rows('m') == 0);
  for (const bool declares : {false, true}) {
    sharded_app old(probe_app(), 1, {}, codec::newest_group_level, declares);
    old.all[0].state.apply({{"?", "x"}});
    auto rejected = empty(2);
    CHECK(old.move_into(rejected).code == error_code::refused);
  }
}

}  // namespace troupe::durable::shard_test::resharded
