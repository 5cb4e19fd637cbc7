// Types that take their shard from a part of the key.
#include "durable/ownership.hpp"

#include <catch2/catch.hpp>

#include "durable/shard/driving/driver.hpp"
#include "durable/shard/handlers/admission.hpp"
#include "tests/durable/shard/test_shard.hpp"
#include "troupe/actor.hpp"

namespace troupe::durable::shard_test::owned {
namespace {

using codec::group_level;
using definition = std::shared_ptr<const app_definition>;

struct fill {
  TROUPE_FIELDS(fill)
};

struct stock {
  std::string key;
  bool is_later = false;
  TROUPE_FIELDS(stock, key, is_later)
};

struct crate {
  int fills = 0;
  TROUPE_FIELDS(crate, fills)
  using api = list<fill>;
  void on(context& /*c*/, fill /*m*/) { ++fills; }

 private:
  TROUPE_SHARD_SEPARATOR("/")
};

struct depot {
  TROUPE_FIELDS(depot)
  using api = list<stock>;
  void on(context& c, const stock& m) {
    m.is_later ? c.send<depot>(c.key(), stock{m.key}) : c.send<crate>(m.key, fill{});
  }
};

/// Version 2 adds `crate`.
definition depots(std::uint32_t version, int shards = 2) {
  auto made = app("depots", {.version = version, .oldest_version = 1}).actors<depot>();
  if (version > 1) made.actors<crate>();
  return made.shards(shards).definition().value();
}

definition with_separator(const definition& base, const std::string& separator) {
  auto changed = std::make_shared<app_definition>(*base);
  changed->schema.actors.at("crate").shard_separator = separator;
  return changed;
}

/// A key for which the separator makes a difference.
actor_address crate_in(std::uint32_t shard) {
  for (std::string key = "k/1";; key.insert(0, "k")) {
    if (shard_of("crate", key, 2, "/") == shard && shard_of("crate", key, 2) != shard) {
      return {"crate", key};
    }
  }
}

call_command stocking(const stock& m) {
  std::string key = "d";
  while (shard_of("depot", key, 2) != 0) key += 'd';
  return {{"depot", key}, "stock", encode_value(m)};
}

reply declare(test_shard& s, const definition& app) {
  return s.apply(declare_command{encode_schema(app->schema), s.status().place});
}

}  // namespace

TEST_CASE("only the part of the key before the first separator decides the slot") {
  constexpr std::uint32_t slots = 65'536;
  const auto slot = [](const char* key, const char* separator = "/") {
    return shard_of("item", key, slots, separator);
  };
  CHECK(slot("") == 0xef46);  // XXH64 of nothing
  CHECK(slot("abc") == 0x44bc);
  for (const auto* const key : {"abc/", "abc/3", "abc/3/4", "abc//"}) CHECK(slot(key) == 0x44bc);
  CHECK(shard_of("order", "abc", slots, ":") == 0x44bc);
  CHECK(slot("/3") == slot(""));
  CHECK(slot("abc→3", "→") == 0x44bc);
  CHECK(slot("abc←3", "→") == slot("abc←3"));  // the arrows share their first two bytes
  CHECK(slot("a:b::c", "::") == slot("a:b"));
}

TEST_CASE("a separator is in the schema only if it is declared, and no version may change it") {
  CHECK(encode_schema(depots(1)->schema).find("shard_separator") == std::string::npos);
  CHECK(separator_of(decode_schema(encode_schema(depots(2)->schema)).value(), "crate") == "/");
  CHECK(check_compatible(depots(1)->schema, depots(2)->schema).code == error_code::ok);
  CHECK(check_compatible(depots(2)->schema, depots(3)->schema).code == error_code::ok);
  const std::string other = GENERATE("", ":");
  for (const std::uint32_t version : {2, 3}) {
    const auto changed = with_separator(depots(version), other);
    for (const auto& why : {check_compatible(depots(2)->schema, changed->schema),
                            check_compatible(changed->schema, depots(2)->schema)}) {
      CHECK_THAT(why.message, Catch::Contains("the shard separator of crate"));
    }
  }
  for (const auto* const bad : {"\n", "\xff", "12345678901234567"}) {
    CHECK(check_schema(with_separator(depots(2), bad)->schema).code ==
          error_code::invalid_argument);
  }
}

TEST_CASE("a shard rejects another shard's actor, and names the separator") {
  const std::string separator = GENERATE("/", "/'", "/→");
  const actor_address other{
      "crate", crate_in(1).key.substr(0, crate_in(1).key.size() - 2) + separator + "1"};
  test_shard s({}, with_separator(depots(2), separator), false);
  s.version = 2;
  REQUIRE(declare(s, with_separator(depots(2), separator)).success);
  for (const auto& r : {s.apply(call_command{other, "fill", encode_value(fill{})}),
                        s.apply(control_command{actor_action::pause, other}),
                        s.query(poll_query{.actor = other}), s.query(inspect_query{other})}) {
    CHECK(separator_named_by({r.code, r.error, {}}) == separator);
  }
  const auto plain = check_owner(depots(2)->schema, stocking({}).actor, {1, 2});
  CHECK(separator_named_by(plain) == "");
  CHECK_FALSE(separator_named_by({error_code::invalid_argument, "another error", {}}));
}

TEST_CASE("a message to a new type with a separator waits until both shards have its schema") {
  test_shard from({}, depots(1), true, 0);
  test_shard to({}, depots(1), true, 1);
  for (auto* const s : {&from, &to}) {
    s->restart(depots(2));
    s->version = 2;
    s->tick(0);
  }
  const auto target = crate_in(1);
  const auto early = from.apply(stocking({target.key}));
  CHECK(early.code == error_code::no_leader);
  CHECK_THAT(early.error, Catch::Contains("crate/" + target.key));
  from.call(stocking({target.key, true}));
  from.drain();
  CHECK(from.status().outgoing.count + from.status().actors + from.dead_letters().size() == 0);
  auto paused = from.read<paused_reply>(paused_query{1}).actors.at(0);
  CHECK_THAT(std::string(end_of_pause(paused)), Catch::Contains("schema"));
  paused.message_bytes = shard_limits{}.message_bytes_hard + 1;
  CHECK_THAT(std::string(end_of_pause(paused)), Catch::Contains("fewer of its messages"));

  REQUIRE(declare(from, depots(2)).success);
  from.drain();
  const auto batch = from.read<batches_reply>(batches_query{{{1, 0}}}).batches.at(0).command;
  CHECK(to.apply_bytes(batch).code == error_code::overloaded);
  REQUIRE(declare(to, depots(2)).success);
  REQUIRE(to.apply_bytes(batch).success);
  CHECK(decode_value<crate>(to.read<inspect_reply>(inspect_query{target}).state)->fills == 1);
}

TEST_CASE("a type whose actors an earlier program has stored cannot get a separator") {
  test_shard s({}, depots(1), true, 0);
  s.restart(with_separator(depots(2), ""));
  s.call(stocking({crate_in(1).key}));
  REQUIRE(s.status().actors == 1);
  s.restart(depots(2));
  s.version = 2;
  driver leader(depots(2), {.origin = 7});
  leader.set_active_version(2);
  leader.observe(s.status());
  const auto proposal = leader.take_output(start_ms).requests.at(0);
  const auto rejected = s.apply_bytes(proposal.bytes);
  leader.completed(proposal.id, raft::unexpected(error{rejected.code, rejected.error, {}}));
  CHECK_THAT(leader.schema_problem(), Catch::Contains("stored without its shard separator"));
}

TEST_CASE("an only shard accepts a separator for actors that an earlier program has stored") {
  test_shard s({}, depots(1, 1));
  s.restart(with_separator(depots(2, 1), ""));
  s.call(stocking({"k/1"}));
  REQUIRE(s.status().actors == 1);
  s.restart(depots(2, 1));
  s.version = 2;
  CHECK(declare(s, depots(2, 1)).success);
}

TEST_CASE("a schema with a separator is not stored below level 4") {
  const auto level = GENERATE(group_level::level_3, group_level::level_4);
  test_shard s({}, depots(2), false, 0, level);
  s.version = 2;
  CHECK(declare(s, depots(2)).success == (level == group_level::level_4));
}

}  // namespace troupe::durable::shard_test::owned
