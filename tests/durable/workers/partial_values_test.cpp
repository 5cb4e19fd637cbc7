// A worker app's values keep which fields were given.
#include <catch2/catch.hpp>

#include "durable/encoding/json.hpp"
#include "durable/encoding/level_4_merge.hpp"
#include "durable/encoding/unknown_fields.hpp"
#include "durable/encoding/worker_json.hpp"
#include "tests/durable/workers/worker_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

/// Version 2 adds the field `tag` to `Patch`.
registration_ptr app_with_patches(std::uint32_t version = 1) {
  auto described = described_app(version);
  described["structs"] = json::parse(R"({"Patch":{"name":{"type":{"optional":"string"}},
    "tax":{"type":"int32","default":10},"old":{"type":"bool","retired":true}}})");
  if (version == 2) described["structs"]["Patch"]["tag"] = {{"type", "string"}};
  described["actors"]["Log"]["handlers"]["edit"] =
      json::parse(R"({"kind":"api","params":{"patches":{"type":{"list":{"struct":"Patch"}}}}})");
  return registered(described);
}

const schema_type& edit_message(const registration_ptr& app) {
  return app->schema.actors.at("Log").handlers.at("edit").message;
}

std::string stored_patches(const registration_ptr& app, const std::string& list,
                           fidelity detail = fidelity::exact) {
  return value_from_json(app->schema, edit_message(app), R"({"patches":)" + list + '}', detail)
      .value();
}

std::string shown_patches(const registration_ptr& app, const std::string& bytes,
                          fidelity detail = fidelity::exact) {
  const auto text = value_for_worker(app->schema, edit_message(app), bytes, detail);
  return json::parse(text.value()).at("patches").dump();
}

}  // namespace

TEST_CASE("a partial struct has exactly the fields that were given, for a reader that asks") {
  const auto app = app_with_patches();
  const std::string given = R"([{},{"name":null},{"tax":10},{"name":null,"tax":10}])";
  const auto bytes = stored_patches(app, given);
  CHECK(shown_patches(app, bytes) == given);
  CHECK(json::parse(shown_patches(app, bytes, fidelity::plain)) ==
        json(4, json::parse(R"({"name":null,"tax":10})")));
  CHECK(stored_patches(app, R"([{"name":null}])") ==
        std::string("\x81\xa7patches\x91\xdf\0\0\0\x01\xa4name\xc0", 21));
}

TEST_CASE("a client that asks gets the defaults, and the names of the absent fields") {
  const auto app = app_with_patches();
  CHECK(value_to_json(app->schema, edit_message(app), stored_patches(app, R"([{"name":null}])"),
                      json_output_bytes_max, {int64_form::number, fidelity::exact})
            .value() == R"({"patches":[{"$unset":["tax"],"name":null,"tax":10}]})");
}

TEST_CASE("an object with all its fields has the bytes that earlier releases store") {
  const auto app = app_with_patches();
  const std::string whole = R"([{"name":null,"tax":10}])";
  CHECK(stored_patches(app, whole) == stored_patches(app, whole, fidelity::plain));
  CHECK(shown_patches(app, stored_patches(app, "[{}]", fidelity::plain)) == whole);
}

TEST_CASE("a call that was first sent below level 4 is recognised when it is repeated") {
  const auto app = app_with_patches();
  worker_shard s(app, 0, {}, codec::group_level::level_3);
  call_command call{
      {"Log", "a"}, "edit", stored_patches(app, R"([{"name":null}])", fidelity::plain)};
  call.idempotency_key = "k";
  const auto first = s.call(call);
  s.level = codec::group_level::level_4;
  call.message = stored_patches(app, R"([{"name":null}])");
  CHECK(s.call(call).pending_key == first.pending_key);
  CHECK(s.turn_of("a").at("items").size() == 1);
  for (const auto& other : {stored_patches(app, R"([{"name":"x"}])"), std::string("\xdf")}) {
    call.message = other;
    CHECK_THAT(s.apply(call).error, Catch::Contains("a different request"));
  }
}

TEST_CASE("a call is recognised after a new version has added a field to its message") {
  worker_shard s(app_with_patches());
  const std::string given = R"([{},{"name":"a","tax":10}])";
  call_command call{{"Log", "a"}, "edit", stored_patches(s.app, given)};
  call.idempotency_key = "k";
  const auto first = s.call(call);
  s.app = app_with_patches(2);
  REQUIRE(s.apply(declare_command{s.app->encoded_schema}).success);
  call.message = stored_patches(s.app, given);
  CHECK(s.call(call).pending_key == first.pending_key);
}

TEST_CASE("at level 4, an earlier version that changes a partial struct keeps it partial") {
  const auto earlier = app_with_patches();
  const auto newest = app_with_patches(2);
  const auto merged = merge_at_level_4(earlier->schema, edit_message(earlier),
                                       stored_patches(newest, R"([{"name":"a","tag":"t"}])"),
                                       stored_patches(earlier, R"([{"name":null}])"));
  CHECK(shown_patches(newest, merged) == R"([{"name":null,"tag":"t"}])");
}

}  // namespace troupe::durable::worker_test
