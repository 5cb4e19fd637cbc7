// Golden bytes of a live run; see durable/workflow/journal_storage.cpp. A failure here means that
// stored logs or states can no longer be read: do not update the expected bytes.
#include <catch2/catch.hpp>
#include <random>
#include <set>

#include "codec/fields.hpp"
#include "durable/encoding/value_codec.hpp"
#include "durable/trace_link.hpp"
#include "durable/workers/takes.hpp"
#include "durable/workflow/live_schema.hpp"
#include "durable/workflow/step_set.hpp"
#include "tests/durable/workers/live_shard.hpp"

namespace troupe::durable::worker_test {
namespace {

std::string in_hex(std::string_view bytes) {
  std::string text;
  for (const auto byte : bytes) text += hex_of_number(static_cast<unsigned char>(byte)).substr(14);
  return text;
}

}  // namespace

TEST_CASE("a record has only the fields that are set") {
  CHECK(in_hex(encode_record({.kind = record_kind::ready, .step = 3})) == "0e0403");
  const auto full = encode_record({record_kind::step, 1, 2, 3, 2, 5, 6, "n", "t", "k", "v", "c"});
  CHECK(in_hex(full) == "01cd07ff02010302c401760506a16ea174a16bc40163");
  codec::field_reader in(full);
  CHECK(encode_record(read_record(in)) == full);
}

TEST_CASE("an append has the same bytes in the log") {
  const run_append sent{"w", "p", true, false, true, "r"};
  CHECK(in_hex(encode_turns(sent)) == "a177c40170c3c2c3c40172");
}

TEST_CASE("a take and its reply have the same bytes between nodes") {
  take_request asked{.worker = "w", .version = 1, .schema_hash = 2, .capacity = 3};
  asked.timeouts.push_back({"t", 4});
  asked.running.push_back(5);
  asked.node = 6;
  const std::string first_part = "a1770102039192a174049105909000c206";
  CHECK(in_hex(encode_take(asked)) == first_part);
  asked.has_live_runs = true;
  asked.served_types = "t";
  asked.sdk_level = 7;
  CHECK(in_hex(encode_take(asked)) == first_part + "000000a0c2c3c2c2c400c4017407");

  take_reply given{.newest_version = 1, .is_behind = true};
  given.cancelled.push_back(5);
  CHECK(in_hex(encode_take(given)) == "90910501c3c2");
  given.shards = 4;
  given.active_version = 2;
  CHECK(in_hex(encode_take(given)) == "90910501c3c20402");
}

TEST_CASE("an indexed journal has the same bytes in its field and rows") {
  live_shard s;
  s.send("a", "start", {{"plan", "p"}});
  s.append("a", step_record(1, "effect", R"(,"check":"c","shown":"[]")") + ',' + attempt_record(1) +
                    ',' + step_record(2, "sleep", R"(,"after_ms":9)"));
  s.send("a", "go");
  const auto field = [&s] {
    const auto state = s.read<inspect_reply>(inspect_query{{"Flow", "a"}}).state;
    return in_hex(decode_value<live_state>(state).value().journal.view());
  };
  CHECK(field() ==
        "02cfbf74c4393489a500cf7d40374095e45d91cfc2ec52fa5d1c61b2ce000f4240ce000f42400000a0a00090"
        "02a000c29000050251000000c2920101000000c429cffce495b55aeef18803a1770101010011ce0010402805"
        "c2c20000c400c2c2c20101000092010090909196a2676f05ce000f424001004392010102a2676fa0a001ce00"
        "0f42400000000000000100000011000003a2676fa0a041ce000f4240ce000f42490000000000000000003000"
        "000711ce000f4240c40881a4706c616ea17001cd049fce000f4240010102c4025b5da2676fc401630b07ce00"
        "0f4240010101cccfce000f4240410203ce000f4249a2676f03cc91ce000f4240c40180a2676f");

  std::string steps = result_record(1, "completed", std::string(2048, '1'));
  for (std::uint32_t i = 3; i < 20; ++i) steps += ',' + step_record(i, "signal");
  s.append("a", steps);
  // A table row's key ends with the row's own.
  const auto row = [&s](char kind, char number) {
    const auto key = std::string{kind, 0, 0, 0, number};
    for (const auto& [stored, value] : s.state.keys()) {
      if (stored.ends_with("troupe_journal" + key)) return in_hex(value);
    }
    return std::string();
  };
  CHECK(row('s', 1) == "02a2676fa0a001ce000f4240000106ce000f4240030001000000110051");
  CHECK(row('r', 0).substr(0, 40) == "0711ce000f4240c40881a4706c616ea17001cd04");
}

TEST_CASE("a step_set behaves like a set, and stores ranges") {
  std::mt19937 random(GENERATE(1U, 2U));
  step_set set;
  std::set<step_number> expected;
  bool is_equal = true;
  for (int i = 0; i < 500; ++i) {
    const auto number = static_cast<step_number>(1 + random() % 24);
    if (random() % 2 == 0) {
      set.insert(number);
      expected.insert(number);
    } else {
      is_equal = set.erase(number) == (expected.erase(number) == 1) && is_equal;
    }
    is_equal = is_equal && set.contains(number) == expected.contains(number) &&
               set.first(99, number) == std::vector(expected.lower_bound(number), expected.end());
  }
  CHECK(is_equal);

  for (step_number number = 1; number <= 1000; ++number) set.insert(number);
  set.erase(3);
  codec::field_writer out;
  fields(out, set);
  const auto bytes = std::move(out).take();
  CHECK(in_hex(bytes) == "94010102cd03e4");
  codec::field_reader in(bytes);
  step_set read;
  fields(in, read);
  CHECK(read.first(3) == std::vector<step_number>{1, 2, 4});
}

}  // namespace troupe::durable::worker_test
