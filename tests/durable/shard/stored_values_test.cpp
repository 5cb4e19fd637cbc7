// Every kind of row that can hold a user's key or value has a way to be deleted, which removal_of()
// lists. An erasure covers only what is deleted.
#include <catch2/catch.hpp>
#include <functional>
#include <set>

#include "durable/shard/storage/rows.hpp"
#include "tests/durable/shard/tenant_app.hpp"
#include "tests/durable/shard/ticket_app.hpp"

namespace troupe::durable::shard_test::stored_values {
namespace {

using namespace std::chrono_literals;

constexpr const char* marker = "Zq8xK3vN7wRb5TgY";
constexpr std::uint64_t two_days_ms = 2 * 86'400'000 + 120'000;

enum class removal : std::uint8_t {
  not_needed,  ///< it has only names from the program, and numbers
  actor_delete,
  expiry,
  progress,  ///< of work that the shard or a worker does by itself, or that an operator ends
};

/// Has no default, so a new kind of row does not compile until it is listed here. The test below
/// then needs a marker in it.
removal removal_of(row_kind kind) {
  using enum row_kind;
  switch (kind) {
    case actor:
    case table:
    case index:
    case idle_index:
    case timer:
    case timer_index:
    case delayed:
    case event:
    case event_index:
    case dead_letter:
    case dead_letter_index:
    case dead_letter_bytes:
    case inbox:
    case backlog:
    case turn:
    case pause_index:
      return removal::actor_delete;
    case lane:
    case response:
    case period_key:
    case idempotency_key:
    case expiry_index:
      return removal::expiry;
    case effect:
    case message:
    case outgoing:
    case undeclared_result:
    case paused_run:
    case queued_run:
    case permit_waits:
    case farewell:
    case garbage:
    case type_options:
    case table_type:
    case shard:
    case restore:
      return removal::progress;
    case schema:
    case earlier_schema:
    case versions:
    case start:
    case epoch:
    case channel:
    case mail_queue:
    case response_index:
    case former_lanes:
      break;
  }
  return removal::not_needed;
}

std::set<char> kinds_with_marker(const persistence::memory_space& state) {
  std::set<char> kinds;
  for (const auto& [key, value] : state.keys()) {
    if ((key + value).find(marker) != std::string::npos) kinds.insert(key.front());
  }
  return kinds;
}

/// Notes the kinds of rows that have the marker, and checks that each way removes its kinds.
struct inventory {
  std::set<char> seen;

  void note(const test_shard& s) { seen.merge(kinds_with_marker(s.state)); }

  void check_removed(const test_shard& s, removal way) {
    for (const auto kind : kinds_with_marker(s.state)) {
      INFO("row " << kind);
      CHECK(removal_of(static_cast<row_kind>(kind)) > way);
    }
  }

  /// `finish` ends the work that is in progress.
  void erase(test_shard& s, const std::string& type, const std::function<void()>& finish = [] {}) {
    note(s);
    finish();
    REQUIRE(s.apply(control_command{actor_action::erase, {type, marker}}).success);
    note(s);
    s.drain();
    check_removed(s, removal::actor_delete);
    s.tick(two_days_ms);
    s.drain();
    check_removed(s, removal::progress);
  }
};

call_command marked_call(std::vector<step> steps = {}) {
  steps.push_back({verb::note, marker});
  return test_shard::call_of(marker, std::move(steps));
}

void store_in_actor(inventory& rows) {
  test_shard s;
  const step noted{verb::note, marker};
  s.call(marked_call({{verb::put, marker},
                      {verb::publish, marker},
                      {verb::set_timer, "t", 60'000, {noted}},
                      {verb::send, marker, 0, {{verb::reject, marker}}},
                      {verb::notify, marker}}));
  REQUIRE(
      s.apply(control_command{actor_action::erase, {"probe", "indexes the dead letters"}}).success);
  REQUIRE(s.apply(control_command{actor_action::pause, {"probe", marker}}).success);
  s.call("other", {{verb::send, marker, 0, {noted}}});
  rows.erase(s, "probe",
             [&] { REQUIRE(s.apply(cancel_effect_command{s.effects().at(0).id}).success); });
}

void store_for_later(inventory& rows) {
  ticket_shard s({.indexes = {"phase"}, .expiry_ms = 3 * two_days_ms});
  s.run(marker, [](context& c, ticket& t) {
    t.phase = marker;
    c.send_after<ticket>("reminder", 1h, noting("due"));
  });
  rows.erase(s, "ticket");
  CHECK(s.notes_of("reminder").empty());
  CHECK(s.status().timers == 0);
  CHECK(s.rows('b') == 0);
}

void store_in_responses(inventory& rows, codec::group_level level) {
  test_shard s({}, probe_app(), true, 0, level);
  const auto echo = [](int padding) {
    return marked_call({{verb::put, marker}, {verb::scan, ""}, {verb::respond, "", padding}});
  };
  for (const int padding : {1, 600}) {
    auto call = echo(padding);
    call.id = {std::string(lane_bytes, static_cast<char>(padding)), 1, s.status().position};
    s.call(call);
  }
  auto keyed = echo(1);
  keyed.idempotency_key = marker;
  s.call(keyed);
  s.level = codec::newest_group_level;
  rows.erase(s, "probe");
}

void store_during_restore(inventory& rows) {
  test_shard s;
  REQUIRE(s.apply(control_command{actor_action::pause, {"probe", marker}}).success);
  REQUIRE(s.apply(restore_command{{5, true}}).success);
  rows.erase(s, "probe", [&] { REQUIRE(s.apply(restore_command{{5, false}}).success); });
}

void store_for_other_shard(inventory& rows) {
  ticket_shard s({.shard_count = 2});
  auto receiver = std::string(marker);
  while (shard_of("ticket", receiver, 2) == 0) receiver += '+';
  s.run(ticket_in_shard(0),
        [&](context& c, ticket& /*t*/) { c.send<ticket>(receiver, noting("")); });
  rows.note(s);
  const auto sent = s.read<batches_reply>(batches_query{{{1, 0}}}).batches.at(0);
  ticket_shard other({.shard_count = 2}, {}, codec::newest_group_level, 1);
  const auto reply = decode_reply<receive_reply>(other.apply_bytes(sent.command).data).value();
  s.apply(acknowledge_command{{{1, reply.received}}});
  rows.check_removed(s, removal::progress);
}

/// A farewell has the keys of two runs in different tenants. It goes when the awaited one ends.
void store_in_farewells(inventory& rows, bool marks_awaited_run) {
  tenant_test::tenants groups;
  for (const auto* const name : {"acme", "zeta"}) groups.create(name);
  const auto run = [&](const std::string& key, const shard_command& sent) {
    REQUIRE(groups.apply(key.substr(0, key.find('/')), sent).success);
    groups.settle(1'000);
  };
  const auto start = [&](const std::string& key, const std::string& child) {
    run(key, call_command{{"errand", key}, "start", encode_value(tenant_test::delegate{child})});
  };
  const auto is_in_farewell = [&](const std::string& tenant) {
    const auto kinds = kinds_with_marker(groups.all.at(tenant).state);
    return kinds.contains(static_cast<char>(row_kind::farewell));
  };
  const auto awaited = std::string("zeta/") + (marks_awaited_run ? marker : "child");
  const auto waiter = std::string("acme/") + (marks_awaited_run ? "waiter" : marker);
  run(awaited, control_command{actor_action::pause, {"wallet", awaited}});
  start("acme/parent", awaited);
  start(waiter, '=' + awaited);
  REQUIRE(is_in_farewell("zeta"));
  rows.seen.insert(static_cast<char>(row_kind::farewell));

  const auto& marked = marks_awaited_run ? awaited : waiter;
  run(marked, control_command{actor_action::erase, {"errand", marked}});
  if (!marks_awaited_run) run(awaited, control_command{actor_action::resume, {"wallet", awaited}});
  groups.settle(two_days_ms);
  CHECK_FALSE(is_in_farewell("acme"));
  CHECK_FALSE(is_in_farewell("zeta"));
}

}  // namespace

TEST_CASE("a user's value leaves every kind of row that can hold it") {
  inventory rows;
  store_in_actor(rows);
  store_for_later(rows);
  store_in_responses(rows, codec::newest_group_level);
  store_in_responses(rows, codec::group_level::level_2);
  store_during_restore(rows);
  store_for_other_shard(rows);
  store_in_farewells(rows, true);
  store_in_farewells(rows, false);

  // These have it only between two entries of a backlog, or only in a worker app's runs.
  const std::string_view without_marker = "ozPRWgOTm";
  for (char kind = 'A'; kind <= 'z'; ++kind) {
    INFO("row " << kind);
    if (without_marker.find(kind) != std::string_view::npos) continue;
    CHECK(rows.seen.contains(kind) ==
          (removal_of(static_cast<row_kind>(kind)) != removal::not_needed));
  }
}

TEST_CASE("below level 6, a deletion leaves the actor's delayed messages") {
  ticket_shard s({}, {}, codec::group_level::level_5);
  s.run("a", [](context& c, ticket& /*t*/) { c.send_after<ticket>("b", 1s, noting("due")); });
  s.control(actor_action::erase, "a");
  s.pass(1'000);
  CHECK(s.notes_of("b") == "due");
}

TEST_CASE("a deletion removes the deadlines of the actor's requests, and awaits no response") {
  ticket_shard s;
  s.control(actor_action::pause, "b");
  s.run("a", [](context& c, ticket& /*t*/) { c.request<ticket>("b", noting("asked"), 1h); });
  s.control(actor_action::erase, "a");
  CHECK(s.rows('D') == 0);
  s.control(actor_action::resume, "b");
  s.drain();
  CHECK(s.notes_of("b") == "asked");
  CHECK_FALSE(s.inspect("a").exists);
  CHECK(s.rows('b') + s.rows('d') + s.status().timers == 0);
}

}  // namespace troupe::durable::shard_test::stored_values
