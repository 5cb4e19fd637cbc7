// Large actors stay decoded between handlers, and no handler can tell.
#include "durable/shard/storage/decoded_actors.hpp"

#include <catch2/catch.hpp>
#include <cmath>
#include <limits>
#include <stdexcept>
#include <vector>

#include "tests/durable/shard/test_shard.hpp"
#include "troupe/actor.hpp"
#include "troupe/app.hpp"

namespace troupe::durable::shard_test::decoded {

struct scratch {
  int stored = 0;
  int unstored = 0;
  TROUPE_FIELDS(scratch, stored)
  TROUPE_TRANSIENT_FIELDS(unstored)
};

struct edit {
  std::string how;
  TROUPE_FIELDS(edit, how)
};

struct ledger {
  static inline int constructed = 0;

  ledger() { ++constructed; }
  static void* operator new(std::size_t) = delete;

  std::string text;
  std::int64_t total = 0;  // leaves no padding, which Clang cannot tell from an unlisted member
  double rate = 0;
  std::vector<int> spare;
  std::vector<scratch> notes;
  raft::bytes data;
  TROUPE_FIELDS(ledger, text, total, rate, spare, notes, data)
  using api = list<edit>;

  /// Returns the total, or -1 if it sees something that was not stored.
  outcome<int> on(context& c, const edit& m) {
    if (std::signbit(rate) || (!notes.empty() && notes.front().unstored != 0)) return -1;
    text.resize(decoded_actors::state_bytes_min, 'x');
    ++total;
    if (m.how == "reject") return reject("no");
    if (m.how == "throw") throw std::runtime_error("no");
    if (m.how == "destroy") c.destroy();
    if (m.how == "transient") notes.push_back({1, 1});
    if (m.how == "nan") rate = -std::numeric_limits<double>::quiet_NaN();
    if (m.how == "bytes") data = raft::bytes(std::string("data"));
    if (m.how == "reserve") spare.reserve(100'000);
    return static_cast<int>(total);
  }
};

struct ledgers : test_shard {
  explicit ledgers(shard_limits limits = {})
      : test_shard(limits, troupe::app("ledgers").actors<ledger>().definition().value()) {}

  static call_command command_of(const std::string& key, const std::string& how) {
    return {.actor = {"ledger", key}, .name = "edit", .message = encode_value(edit{how})};
  }
  int add(const std::string& key = "a", const std::string& how = "") {
    return decode_value<int>(call(command_of(key, how)).value).value();
  }
  /// Twice, because a new actor is not kept.
  void warm(const std::string& key = "a") {
    add(key);
    add(key);
  }
  bool decodes(const std::string& key) {
    const auto before = ledger::constructed;
    CHECK(add(key) > 0);
    return ledger::constructed != before;
  }
};

TEST_CASE("a large actor is decoded once") {
  ledgers s;
  s.warm();
  CHECK_FALSE(s.decodes("a"));
  CHECK(s.add() == 4);
}

TEST_CASE("a handler that fails leaves no trace in a decoded actor") {
  ledgers s;
  s.warm();
  s.apply(ledgers::command_of("a", GENERATE("reject", "throw")));
  CHECK(s.add() == 3);
}

TEST_CASE("a decoded actor is not used for another state") {
  ledgers s;
  s.warm();
  SECTION("its entry was not committed") {
    auto bytes = encode(ledgers::command_of("a", ""));
    set_stamp(bytes, s.stamp);
    persistence::memory_batch lost(s.state);
    const command entry{raft::log_index{s.index}, raft::term{s.term}, raft::bytes(bytes)};
    REQUIRE(s.processor->apply(entry, lost).success);
    CHECK(s.add() == 3);
  }
  SECTION("it was destroyed") {
    s.add("a", "destroy");
    CHECK(s.add() == 1);
  }
}

TEST_CASE("what an encoding leaves out does not reach the next handler") {
  ledgers s;
  s.warm();
  s.add("a", GENERATE("transient", "nan", "bytes"));
  CHECK(s.decodes("a"));
}

TEST_CASE("decoded actors stay within their memory, and the least recently used go first") {
  ledgers s({.decoded_bytes_max = 5 * decoded_actors::state_bytes_min});  // two states and objects
  for (const auto* key : {"a", "b", "a", "c"}) s.warm(key);
  CHECK_FALSE(s.decodes("a"));
  CHECK_FALSE(s.decodes("c"));
  CHECK(s.decodes("b"));
  s.add("b", "reserve");
  CHECK(s.decodes("b"));
}

}  // namespace troupe::durable::shard_test::decoded
