// Versions of a worker app that remove an actor type or rename a struct.
#include "durable/shard/types/removed_types.hpp"

#include <catch2/catch.hpp>

#include "durable/encoding/exact_merge.hpp"
#include "durable/encoding/json.hpp"
#include "durable/shard/types/worker_versions.hpp"
#include "tests/durable/workers/worker_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

/// Only version 1 has the type Log.
registration_ptr shrinking_app(std::uint32_t version, std::uint32_t shards = 1) {
  auto described = described_app(version, shards);
  described["actors"]["Kept"] = json::object();
  if (version > 1) described["actors"].erase("Log");
  return registered(described);
}

/// Log has a list of this struct.
schema schema_with_struct(std::uint32_t version, const char* name, const char* members) {
  auto described = described_app(version);
  described["structs"][name] = json::parse(members);
  described["actors"]["Log"]["fields"]["items"]["type"]["list"]["struct"] = name;
  return registered(described)->schema;
}

}  // namespace

TEST_CASE("from level 5, a version may remove a type that has no actors") {
  worker_shard s(shrinking_app(1), 0, {}, codec::group_level::level_4);
  const auto second = shrinking_app(2)->encoded_schema;
  const auto activate = [&](const std::string& earlier) {
    return s.apply(declare_command{second, {}, activation_request{"ann", "", true, earlier}});
  };
  CHECK(activate("").code == error_code::invalid_argument);
  s.level = codec::group_level::level_5;
  s.call(s.call_of("waiting", "x"));
  REQUIRE(activate("").success);
  s.advance(0);
  CHECK(s.status().messages.count == 0);
  CHECK(s.apply(s.call_of("a", "x")).code == error_code::invalid_argument);

  REQUIRE(activate(s.app->encoded_schema).success);
  s.restart();
  s.call(s.call_of("a", "x"));
  s.finish(s.turn_of("a"), R"([{"value":"","state":{"lines":["x"]}}])");
  CHECK_THAT(activate("").error, Catch::Contains("Log/a exists"));
  REQUIRE(s.apply(control_command{actor_action::erase, {"Log", "a"}}).success);
  CHECK(activate("").success);
}

TEST_CASE("a message for a removed type becomes a dead letter, and does not block its channel") {
  worker_shard sender(shrinking_app(1, 2), 0);
  const bool has_stored_type = GENERATE(true, false);
  worker_shard receiver(has_stored_type ? sender.app : shrinking_app(2, 2), 1);
  std::string from = "a";
  std::string to = "b";
  while (shard_of("Log", from, 2) != 0) from += 'a';
  while (shard_of("Log", to, 2) != 1) to += 'b';
  sender.call(sender.call_of(from, "x"));
  const auto send = R"({"do":"send","type":"Log","name":"copy","key":")" + to + R"("})";
  sender.finish(sender.turn_of(from), R"([{"value":"","actions":[)" + send + "]}]");
  REQUIRE(receiver.apply(declare_command{shrinking_app(2, 2)->encoded_schema, {1, 2}}).success);
  const auto batch = sender.read<batches_reply>(batches_query{{{1, 0}}}).batches.at(0).command;
  if (!has_stored_type) {
    CHECK(receiver.apply_bytes(batch).code == error_code::overloaded);
    receiver.advance(61'000);
  }
  REQUIRE(receiver.apply_bytes(batch).success);
  receiver.advance(0);
  CHECK(receiver.dead_letters().at(0).can_retry);
}

TEST_CASE("a renamed struct must keep its fields, and needs a new version") {
  const auto* const members = R"({"n":{"type":"int32"}})";
  const auto first = schema_with_struct(1, "Old", members);
  const auto accepts = [&](const schema& next, removals rule) {
    return check_compatible(first, next, rule).code == error_code::ok;
  };
  CHECK(accepts(schema_with_struct(2, "New", members), removals::allowed));
  CHECK_FALSE(accepts(schema_with_struct(2, "New", members), removals::forbidden));
  CHECK_FALSE(accepts(schema_with_struct(1, "New", members), removals::allowed));
  CHECK_FALSE(accepts(schema_with_struct(2, "New", "{}"), removals::allowed));
  const auto retired = schema_with_struct(2, "New", R"({"n":{"type":"int32","retired":true}})");
  CHECK(check_going_back(retired, first, removals::allowed).code == error_code::refused);
}

TEST_CASE(
    "after going back, elements that differ in a renamed struct's new field are not confused") {
  const auto first = schema_with_struct(1, "Old", "{}");
  const auto second = schema_with_struct(2, "New", R"({"n":{"type":"int32"}})");
  REQUIRE(check_going_back(second, first, removals::allowed).code == error_code::ok);
  const auto stored = with_removed_parts(second, first);
  const auto& type = first.actors.at("Log").state;
  exact_merge merge(first, stored);
  static_cast<void>(merge.replace_state(
      type, value_from_json(second, type, R"({"items":[{"n":1},{"n":2}]})").value(),
      value_from_json(first, type, R"({"items":[{}]})").value()));
  CHECK_FALSE(merge.is_exact());
}

}  // namespace troupe::durable::worker_test
