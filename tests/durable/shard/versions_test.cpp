// Versions of an app: the active schema, migrate(), and programs with a conflicting schema.
#include <catch2/catch.hpp>

#include "durable/shard/storage/schema_conflict.hpp"
#include "tests/durable/shard/test_shard.hpp"
#include "troupe/actor.hpp"

namespace troupe::durable::shard_test {
namespace {

struct add_v1 {
  int euros = 0;
  TROUPE_NAMED_FIELDS(add_v1, "add", "euros", euros)
};

struct add_v2 {
  int euros = 0;
  int cents = 0;
  TROUPE_NAMED_FIELDS(add_v2, "add", "euros", euros, "cents", cents)
};

struct balance {
  TROUPE_FIELDS(balance)
};

struct purse_v1 {
  int euros = 0;
  TROUPE_NAMED_FIELDS(purse_v1, "purse", "euros", euros)
  using api = list<add_v1, balance>;

  void on(context& /*c*/, add_v1 m) { euros += m.euros; }
  [[nodiscard]] int on(const context& /*c*/, balance /*m*/) const { return 100 * euros; }
};

struct purse_v2 {
  int euros = 0;
  int cents = 0;
  TROUPE_NAMED_FIELDS(purse_v2, "purse", "cents", cents)
  TROUPE_RETIRED_FIELDS(euros)
  using api = list<add_v2, balance>;

  void migrate(context& c, int from) {
    cents += 100 * std::exchange(euros, 0);
    c.table<int>("migrations").put(std::to_string(cents), from);
  }
  void on(context& c, add_v2 m) {
    if (c.version() < 2) {
      euros += m.euros;
    } else {
      cents += 100 * m.euros + m.cents;
    }
  }
  [[nodiscard]] int on(const context& c, balance /*m*/) const {
    return c.version() < 2 ? 100 * euros : cents;
  }
};

struct shy_purse {
  int euros = 0;
  TROUPE_NAMED_FIELDS(shy_purse, "purse", "euros", euros)
  using api = list<add_v1, balance>;

  void on(context& /*c*/, add_v1 m) { euros += m.euros; }
  [[nodiscard]] int on(const context& /*c*/, balance /*m*/) const { return 100 * euros; }

 private:
  void migrate(context& /*c*/, int /*from*/) { euros *= 2; }
};

template <class Purse>
std::shared_ptr<const app_definition> purses(std::uint32_t version) {
  return app("purses", {.version = version}).actors<Purse>().definition().value();
}

call_command add_money(int euros, int cents) {
  return {{"purse", "p"}, "add", encode_value(add_v2{euros, cents})};
}

int balance_of(const test_shard& s) {
  const actor_query request{{"purse", "p"}, "balance", encode_value(balance{})};
  return decode_value<int>(s.read<call_reply>(request).value).value();
}

void activate_v2(test_shard& s) {
  s.version = 2;
  REQUIRE(s.apply(declare_command{encode_schema(purses<purse_v2>(2)->schema)}).success);
}

}  // namespace

TEST_CASE("until activation an upgraded replica writes and rejects what an old one does") {
  test_shard old({}, purses<purse_v1>(1));
  test_shard upgraded({}, purses<purse_v1>(1));
  upgraded.restart(purses<purse_v2>(2));
  for (auto* s : {&old, &upgraded}) s->call(add_money(3, 0));
  const auto rejected = upgraded.apply(add_money(0, 5));
  CHECK(rejected.code == error_code::invalid_argument);
  CHECK(rejected.error == old.apply(add_money(0, 5)).error);
  CHECK(upgraded.state.keys() == old.state.keys());
  CHECK(upgraded.processor->active_schema()->version == 1);
  CHECK(upgraded.query(schema_query{}).data == old.query(schema_query{}).data);
  CHECK_FALSE(upgraded.apply(declare_command{encode_schema(purses<purse_v2>(2)->schema)}).success);
}

TEST_CASE("another idempotency_key_ttl needs a new version and waits for its activation") {
  const auto brief = [](std::uint32_t version) {
    return app("purses", {.version = version, .idempotency_key_ttl = std::chrono::minutes{1}})
        .actors<purse_v1>()
        .definition()
        .value();
  };
  test_shard old({}, purses<purse_v1>(1));
  test_shard upgraded({}, purses<purse_v1>(1));
  upgraded.restart(brief(1));
  CHECK_THAT(upgraded.processor->incompatibility().message, Catch::Contains("idempotency_key_ttl"));

  upgraded.restart(brief(2));
  auto call = add_money(1, 0);
  call.idempotency_key = "before";
  for (auto* s : {&old, &upgraded}) s->call(call);
  CHECK(upgraded.state.keys() == old.state.keys());

  upgraded.version = 2;
  REQUIRE(upgraded.apply(declare_command{encode_schema(brief(2)->schema)}).success);
  call.idempotency_key = "after";
  upgraded.call(call);
  upgraded.tick(120'000);
  CHECK(upgraded.rows('K') == 1);
}

TEST_CASE("migrate runs before each query until a command has stored its result") {
  test_shard s({}, purses<purse_v1>(1));
  s.call(add_money(3, 0));
  s.restart(purses<purse_v2>(2));
  activate_v2(s);
  CHECK(s.processor->active_schema()->version == 2);
  CHECK(balance_of(s) == 300);
  CHECK(s.rows('t') == 0);
  s.call(add_money(0, 5));
  s.call(add_money(0, 5));
  CHECK(balance_of(s) == 310);
  CHECK(s.rows('t') == 1);
}

TEST_CASE("a private migrate runs from level 4, so that released replicas write the same") {
  const auto level = GENERATE(codec::group_level::level_3, codec::group_level::level_4);
  test_shard s({}, purses<purse_v1>(1), true, 0, level);
  s.call(add_money(3, 0));
  const auto shy = purses<shy_purse>(2);
  s.restart(shy);
  s.version = 2;
  REQUIRE(s.apply(declare_command{encode_schema(shy->schema)}).success);
  s.call(add_money(1, 0));
  CHECK(balance_of(s) == (level == codec::group_level::level_4 ? 700 : 400));
}

TEST_CASE("an actor that is created under the active version is not migrated") {
  test_shard s({}, purses<purse_v2>(2), false);
  activate_v2(s);
  s.call(add_money(0, 5));
  s.call(add_money(0, 5));
  CHECK(s.rows('t') == 0);
}

TEST_CASE("a program that changes the schema under the same version holds all entries back") {
  test_shard s({}, purses<purse_v1>(1));
  s.restart(purses<purse_v2>(1));
  CHECK_THAT(s.processor->incompatibility().message, Catch::Contains("cents"));
  CHECK_THROWS_AS(s.apply(add_money(1, 0)), schema_conflict);
  CHECK_FALSE(s.query(actor_query{{"purse", "p"}, "balance", encode_value(balance{})}).success);
  s.restart(purses<purse_v1>(1));
  CHECK(s.processor->incompatibility().code == error_code::ok);
  CHECK(s.apply(add_money(1, 0)).success);
}

TEST_CASE("a replica holds back the declaration of a schema that conflicts with its own") {
  test_shard s({}, purses<purse_v2>(1), false);
  CHECK_THROWS_WITH(s.apply(declare_command{encode_schema(purses<purse_v1>(1)->schema)}),
                    Catch::Contains("cents"));
  CHECK(s.processor->incompatibility().code != error_code::ok);
}

TEST_CASE("a declaration that is malformed or conflicts with the stored schema is rejected") {
  test_shard s({}, purses<purse_v1>(1));
  CHECK_FALSE(s.apply(declare_command{"nonsense"}).success);
  CHECK_FALSE(s.apply(declare_command{encode_schema(purses<purse_v2>(1)->schema)}).success);
  CHECK(s.apply(declare_command{encode_schema(purses<purse_v1>(1)->schema)}).success);
  CHECK(s.processor->incompatibility().code == error_code::ok);
}

}  // namespace troupe::durable::shard_test
