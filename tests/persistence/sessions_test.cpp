// Exactly once: against a model that keeps everything and looks at all of it each time.
#include "persistence/sessions.hpp"

#include <catch2/catch.hpp>
#include <map>
#include <random>
#include <set>
#include <string>

#include "persistence/memory_state.hpp"
#include "persistence/state_store.hpp"
#include "tests/persistence/scratch_directory.hpp"

namespace troupe::persistence::sessions_test {
namespace {

using codec::session_header;
using outcome = session_answer::outcome;
using raft::log_index;
using raft::term;

constexpr std::uint64_t ttl = 20'000;

session_header opening(std::uint64_t now, std::uint64_t ttl_ms = ttl) {
  return {0, 0, 0, now, ttl_ms};
}

/// A group without disk: what each entry is answered, "" for one that is applied.
struct bare_group {
  memory_space none;
  memory_batch records{none};
  session_limits limits;
  time_rule rule = time_rule::greatest_stamp;
  term leads{1};
  std::uint64_t index = 0;
  bool has_slots = false;

  std::uint64_t open(std::uint64_t now, std::uint64_t ttl_ms = ttl) {
    sessions known(records, limits, rule);
    auto h = opening(now, ttl_ms);
    if (has_slots) h.acked = codec::session_slots_max;
    const auto a = known.open(h, log_index{++index}, leads);
    known.flush();
    return a.how == outcome::applied ? a.index.value() : 0;
  }
  /// The stored answer, or nothing: then it is applied and answered with `answer`.
  std::optional<session_answer> send(const session_header& h, const std::string& answer,
                                     outcome how = outcome::applied) {
    ++index;
    sessions known(records, limits, rule);
    auto decided = known.begin(h, leads);
    if (auto* answered = std::get_if<session_answer>(&decided)) {
      known.flush();
      return *answered;
    }
    known.remember(h, {how, answer, log_index{index}, term{1}});
    known.flush();
    return std::nullopt;
  }
  [[nodiscard]] std::size_t stored(const std::string& kind) const {
    std::size_t found = 0;
    records.scan(kind, {}, [&](std::string_view, std::string_view) { return ++found != 0; });
    return found;
  }
};

TEST_CASE("sessions: a command that is sent again is answered again, and not applied") {
  bare_group g;
  const auto client = g.open(1000);
  CHECK(client == 1);
  CHECK_FALSE(g.send({client, 1, 1, 1000, 0}, "first"));
  CHECK_FALSE(g.send({client, 2, 1, 1001, 0}, "no", outcome::refused));
  const auto again = g.send({client, 1, 1, 1002, 0}, "applied twice");
  REQUIRE(again);
  CHECK(again->how == outcome::applied);
  CHECK(again->text == "first");
  CHECK(again->index == log_index{2});
  CHECK(again->term == term{1});
  const auto refused_again = g.send({client, 2, 1, 1003, 0}, "applied after all");
  REQUIRE(refused_again);
  CHECK(refused_again->how == outcome::refused);
  CHECK(refused_again->text == "no");
}

TEST_CASE("sessions: what the client acknowledged is forgotten, and refused from then on") {
  bare_group g;
  const auto client = g.open(0);
  for (std::uint64_t i = 1; i <= 5; ++i) {
    CHECK_FALSE(g.send({client, i, 1, 0, 0}, "a"));
  }
  CHECK(g.stored("sa") == 5);
  CHECK_FALSE(g.send({client, 6, 4, 0, 0}, "a"));
  CHECK(g.stored("sa") == 3);
  CHECK(g.send({client, 3, 1, 0, 0}, "a")->how == outcome::too_late);
  CHECK(g.send({client, 4, 1, 0, 0}, "a")->how == outcome::applied);
  // Nothing comes back to life because an old copy acknowledges less.
  CHECK(g.send({client, 1, 1, 0, 0}, "a")->how == outcome::too_late);
}

TEST_CASE("sessions: an unknown session is refused, and nothing is applied") {
  bare_group g;
  CHECK(g.send({77, 1, 1, 0, 0}, "a")->how == outcome::expired);
  CHECK(g.stored("s") == 0);
  const auto client = g.open(0);
  CHECK(g.send({client + 1, 1, 1, 0, 0}, "a")->how == outcome::expired);
}

TEST_CASE("sessions: one that is not used for its time to live is gone, with its answers") {
  bare_group g;
  const auto idle = g.open(0);
  const auto used = g.open(0);
  CHECK_FALSE(g.send({idle, 1, 1, 0, 0}, "a"));
  CHECK_FALSE(g.send({used, 1, 1, ttl, 0}, "a"));
  CHECK(g.send({idle, 1, 1, ttl, 0}, "a"));  // just in time
  CHECK(g.send({idle, 1, 1, 2 * ttl + 1, 0}, "a")->how == outcome::expired);
  CHECK(g.send({used, 1, 1, 2 * ttl + 1, 0}, "a")->how == outcome::expired);
  CHECK(g.stored("ss") + g.stored("sa") + g.stored("se") == 0);
}

TEST_CASE("sessions: a clock that goes back does not, and one far ahead harms no new session") {
  bare_group g;
  const auto client = g.open(ttl * 10);
  CHECK_FALSE(g.send({client, 1, 1, 5, 0}, "a"));
  CHECK_FALSE(g.send({client, 2, 1, ttl * 11, 0}, "a"));
  const auto late = g.open(UINT64_MAX);
  CHECK_FALSE(g.send({late, 1, 1, ttl, 0}, "a"));
  CHECK(g.send({late, 1, 1, UINT64_MAX, 0}, "a")->how == outcome::applied);
  CHECK(g.send({client, 3, 1, ttl * 11, 0}, "a")->how == outcome::expired);
}

TEST_CASE("sessions: a time to live out of bounds is brought into them") {
  bare_group g;
  const auto brief = g.open(0, 1);
  const auto endless = g.open(0, UINT64_MAX);
  CHECK_FALSE(g.send({brief, 1, 1, 10'000, 0}, "a"));
  CHECK_FALSE(g.send({endless, 1, 1, 10'000, 0}, "a"));
  CHECK(g.send({brief, 1, 1, 20'001, 0}, "a")->how == outcome::expired);
  CHECK(g.send({endless, 1, 1, 10'000 + 86'400'000, 0}, "a")->how == outcome::applied);
  CHECK(g.send({endless, 1, 1, 10'001 + 2 * 86'400'000ULL, 0}, "a")->how == outcome::expired);
}

TEST_CASE("sessions: at most 64 unacknowledged answers, more are refused and may come again") {
  bare_group g;
  const auto client = g.open(0);
  for (std::uint64_t i = 1; i <= 64; ++i) {
    CHECK_FALSE(g.send({client, i, 1, 0, 0}, "a"));
  }
  CHECK(g.send({client, 65, 1, 0, 0}, "a")->how == outcome::limited);
  CHECK(g.send({client, 64, 1, 0, 0}, "a")->how == outcome::applied);
  CHECK_FALSE(g.send({client, 65, 2, 0, 0}, "a"));
  CHECK(g.stored("sa") == 64);
}

TEST_CASE("sessions: at most 16,384 sessions, until some of them expire") {
  bare_group g;
  for (int i = 0; i < 16'384; ++i) {
    REQUIRE(g.open(0) != 0);
  }
  CHECK(g.open(ttl) == 0);
  CHECK(g.stored("ss") == 16'384);
  CHECK(g.open(ttl + 1) != 0);
  // A few go with each command, more than come.
  CHECK(g.stored("ss") == 16'384 - 4 + 1);
  for (int i = 1; i < 16'384; ++i) {
    REQUIRE(g.open(ttl + 1) != 0);
  }
  CHECK(g.stored("ss") == 16'384);  // none of the old ones is left
  CHECK(g.stored("se") == 16'384);
  CHECK(g.open(ttl + 1) == 0);
}

TEST_CASE("sessions: an owner that fills the table leaves a reserve to those that have few") {
  bare_group g;
  g.limits.sessions_max = 3;
  g.limits.sessions_reserve = 3;
  g.limits.owner_share = 2;
  const auto opens = [&](std::string_view owner, std::uint64_t now = 0) {
    sessions known(g.records, g.limits);
    const auto a = known.open(opening(now), log_index{++g.index}, g.leads, owner);
    known.flush();
    return a.how == outcome::applied;
  };
  for (const bool expected : {true, true, true, false}) CHECK(opens("ann") == expected);
  for (const bool expected : {true, true, false}) CHECK(opens("bob") == expected);
  for (const bool expected : {true, false}) CHECK(opens("") == expected);
  CHECK(g.stored("so") == 3);
  for (int i = 0; i < 2; ++i) CHECK(opens("ann", ttl + 1));
  CHECK(g.stored("ss") == 2);
  CHECK(g.stored("so") == 1);
  CHECK(g.records.get("soann") == std::string(7, '\0') + '\2');
}

TEST_CASE("sessions: an answer that is too long is not kept, and says so") {
  bare_group g;
  const auto client = g.open(0);
  CHECK_FALSE(g.send({client, 1, 1, 0, 0}, std::string(65'536, 'x')));
  CHECK_FALSE(g.send({client, 2, 1, 0, 0}, std::string(65'537, 'x')));
  CHECK_FALSE(g.send({client, 3, 1, 0, 0}, std::string(70'000, 'x'), outcome::refused));
  CHECK(g.send({client, 1, 1, 0, 0}, "")->text.size() == 65'536);
  const auto lost = g.send({client, 2, 1, 0, 0}, "");
  CHECK(lost->how == outcome::not_kept);
  CHECK(lost->text.find("65537") != std::string::npos);
  const auto refused = g.send({client, 3, 1, 0, 0}, "");
  CHECK(refused->how == outcome::refused);
  CHECK(refused->text.size() == 65'536);
}

// ---- reply slots -------------------------------------------------------------------------------

TEST_CASE("sessions: the records of a session with slots (on disk: do not change)") {
  using namespace std::string_literals;
  const auto number = [](char low) { return std::string(7, '\0') + low; };
  bare_group g;
  g.has_slots = true;
  const auto client = g.open(5, 0x1'0000);
  const auto times = "\0\0\0\0\0\1\0\0"s + number(5) + "\0\0\0\0\0\1\0\5"s;
  CHECK(g.records.get("ss" + number(1)) == times + number(1) + "\0\1\0\0"s + number(0));

  const std::string long_text(257, 'x');
  CHECK_FALSE(g.send({client, 3, 3, 5, 0}, "c"));
  CHECK_FALSE(g.send({client, 4, 3, 5, 0}, long_text));
  CHECK_FALSE(g.send({client, 5, 3, 5, 0}, "e"));
  CHECK(g.records.get("ss" + number(1)) == times + number(3) + "\0\4\0\3\0\0\0\0\0\0\1\1"s);
  const auto slot = [&](char n) { return g.records.get("sa" + number(1) + number(n)); };
  CHECK(slot(3) == "\0"s + number(2) + number(1) + "c");
  CHECK(slot(0) == "\0"s + number(3) + number(1) + long_text);
  CHECK(slot(1) == "\0"s + number(4) + number(1) + "e");
  CHECK_FALSE(slot(2));
}

TEST_CASE("sessions: slots are reused, and end with their session") {
  const auto in_flight = GENERATE(as<std::uint64_t>(), 1, 32, 1024);
  bare_group g;
  g.has_slots = true;
  const auto client = g.open(0);
  for (std::uint64_t i = 1; i <= 3 * in_flight; ++i) {
    const auto acked = i > in_flight ? i - in_flight + 1 : 1;
    REQUIRE_FALSE(g.send({client, i, acked, 0, 0}, std::to_string(i)));
    REQUIRE(g.send({client, acked, acked, 0, 0}, "again")->text == std::to_string(acked));
  }
  CHECK(g.stored("sa") == in_flight);
  CHECK(g.send({client, 2 * in_flight, 1, 0, 0}, "again")->how == outcome::too_late);
  CHECK(g.send({client, 1, 1, ttl + 1, 0}, "again")->how == outcome::expired);
  CHECK(g.stored("ss") + g.stored("sa") + g.stored("se") == 0);
}

TEST_CASE("sessions: a long answer leaves its slot when it is acknowledged") {
  bare_group g;
  g.has_slots = true;
  const auto client = g.open(0);
  for (std::uint64_t i = 1; i <= 8; ++i) {
    CHECK_FALSE(g.send({client, i, 1, 0, 0}, std::string(i <= 5 ? 257 : 256, 'x')));
  }
  CHECK(g.send({client, 5, 5, 0, 0}, "again")->text.size() == 257);
  CHECK(g.stored("sa") == 4);
  CHECK(g.send({client, 8, 8, 0, 0}, "again")->text.size() == 256);
  CHECK(g.stored("sa") == 3);
}

TEST_CASE("sessions: an acknowledged answer leaves its slot at the next check for expiry") {
  bare_group g;
  g.has_slots = true;
  const auto client = g.open(0);
  for (std::uint64_t i = 1; i <= 8; ++i) {
    CHECK_FALSE(g.send({client, i, 1, 0, 0}, std::to_string(i)));
  }
  CHECK_FALSE(g.send({client, 9, 8, ttl, 0}, "9"));
  CHECK(g.stored("sa") == 8);
  CHECK(g.send({client, 8, 8, ttl + 1, 0}, "again").value().text == "8");
  CHECK(g.send({client, 9, 8, ttl + 1, 0}, "again").value().text == "9");
  CHECK(g.stored("sa") == 2);
}

TEST_CASE("sessions: a command is too early while its session stores 4 MiB of answers") {
  bare_group g;
  g.has_slots = true;
  const auto client = g.open(0);
  const std::string longest(65'536, 'x');
  for (std::uint64_t i = 1; i <= 64; ++i) {
    REQUIRE_FALSE(g.send({client, i, 1, 0, 0}, longest));
  }
  CHECK(g.send({client, 65, 1, 0, 0}, "a").value().reason == error_reason::out_of_order);
  CHECK(g.send({client, 64, 1, 0, 0}, "again").value().text.size() == longest.size());
  CHECK_FALSE(g.send({client, 65, 2, 0, 0}, longest));
  CHECK(g.send({client, 66, 2, 0, 0}, "a").value().reason == error_reason::out_of_order);
  CHECK_FALSE(g.send({client, 66, 66, 0, 0}, "a"));
  CHECK(g.stored("sa") == 1);
}

TEST_CASE("sessions: one with slots keeps the order, and at most 1,024 unacknowledged answers") {
  bare_group g;
  g.has_slots = true;
  const auto client = g.open(0);
  CHECK(g.send({client, 2, 1, 0, 0}, "a")->reason == error_reason::out_of_order);
  for (std::uint64_t i = 1; i <= 1024; ++i) {
    REQUIRE_FALSE(g.send({client, i, 1, 0, 0}, "a"));
  }
  CHECK(g.send({client, 1025, 1, 0, 0}, "a")->how == outcome::limited);
  CHECK_FALSE(g.send({client, 1025, 2, 0, 0}, "a"));
  // What the slots still hold is no answer to the sequences that follow a gap.
  CHECK_FALSE(g.send({client, UINT64_MAX - 1, UINT64_MAX - 1, 0, 0}, "b"));
  CHECK_FALSE(g.send({client, UINT64_MAX, UINT64_MAX - 1, 0, 0}, "c"));
  CHECK(g.send({client, UINT64_MAX, UINT64_MAX, 0, 0}, "again")->text == "c");
}

TEST_CASE("sessions: one with slots answers like an ordered one without") {
  std::mt19937_64 chance(GENERATE(1U, 2U, 3U, 4U));
  bare_group listed;
  listed.limits.unacknowledged_max = codec::session_slots_max;
  bare_group slotted;
  slotted.has_slots = true;
  session_header h{listed.open(0), 1, 1, 0, codec::session_in_order};
  REQUIRE(slotted.open(0) == h.client);
  std::uint64_t unsent = 1;
  for (int step = 0; step < 3000; ++step) {
    h.sequence = chance() % 3 == 0 ? 1 + chance() % (unsent + 2) : unsent;
    if (chance() % 2 == 0) h.sequence = std::max(h.sequence, unsent - unsent / 16);
    h.acked = chance() % 40 == 0 ? h.sequence - chance() % 8 % h.sequence : 1;
    const auto text = std::to_string(step).append(chance() % 20 == 0 ? 300 : 0, ' ');
    const auto expected = listed.send(h, text);
    const auto found = slotted.send(h, text);
    INFO("step " << step);
    REQUIRE(found.has_value() == expected.has_value());
    unsent = std::max({unsent, h.acked, found ? 0 : h.sequence + 1});
    if (!found) continue;
    REQUIRE(found->how == expected->how);
    REQUIRE(found->text == expected->text);
    REQUIRE(found->index == expected->index);
  }
  CHECK(unsent > 1000);
}

// ---- clocks that are wrong ---------------------------------------------------------------------

constexpr std::uint64_t hour = 3'600'000;

TEST_CASE("sessions: by measured time no leader's clock ends a session that is used") {
  bare_group g;
  const auto moves_all = GENERATE(true, false);
  if (!moves_all) g.rule = time_rule::measured;
  const auto client = g.open(100 * hour);
  CHECK_FALSE(g.send({client, 1, 1, 100 * hour + 5, 0}, "a"));
  // Another node leads, whose clock is ahead; the command comes again, as its answer was lost.
  g.leads = term{2};
  const auto again = g.send({client, 1, 1, 101 * hour, 0}, "applied twice");
  REQUIRE(again);
  CHECK(again->how == (moves_all ? outcome::expired : outcome::applied));
  if (moves_all) return;
  g.leads = term{3};
  CHECK_FALSE(g.send({client, 2, 1, 7, 0}, "b"));
  CHECK_FALSE(g.send({client, 3, 1, 7 + ttl, 0}, "c"));
  CHECK(g.send({client, 4, 1, 8 + 2 * ttl, 0}, "d")->how == outcome::expired);
}

TEST_CASE("sessions: after one stamp that was far ahead they expire again, by measured time") {
  bare_group g;
  g.limits.sessions_max = 100;
  const auto early = g.open(0);
  g.open(365 * 24 * hour);
  g.rule = time_rule::measured;
  CHECK(g.send({early, 1, 1, hour, 0}, "a")->how == outcome::expired);
  for (std::uint64_t i = 1; i <= 1'000; ++i) {
    INFO(i);
    REQUIRE(g.open(i * hour / 6) != 0);
  }
  CHECK(g.stored("ss") < 10);
}

// ---- against a model ---------------------------------------------------------------------------

struct model {
  struct client {
    std::uint64_t ttl_ms;
    std::uint64_t used_ms;
    std::uint64_t acked = 1;
    std::map<std::uint64_t, std::pair<outcome, std::string>> answers;
  };
  std::map<std::uint64_t, client> clients;
  std::uint64_t clock = 0;

  /// Nothing: it is applied.
  std::optional<std::pair<outcome, std::string>> send(const session_header& h) {
    clock = std::max(clock, h.stamp_ms);
    std::erase_if(clients,
                  [&](const auto& c) { return clock - c.second.used_ms > c.second.ttl_ms; });
    const auto found = clients.find(h.client);
    if (found == clients.end()) return std::pair(outcome::expired, std::string());
    auto& c = found->second;
    c.used_ms = clock;
    c.acked = std::max(c.acked, h.acked);
    c.answers.erase(c.answers.begin(), c.answers.lower_bound(c.acked));
    if (const auto stored = c.answers.find(h.sequence); stored != c.answers.end()) {
      return stored->second;
    }
    if (h.sequence < c.acked) return std::pair(outcome::too_late, std::string());
    if (c.answers.size() >= 64) return std::pair(outcome::limited, std::string());
    return std::nullopt;
  }
};

TEST_CASE("sessions: whatever is sent, lost and sent again, the answers are the model's") {
  const auto seed = GENERATE(range(1, 21));
  std::mt19937_64 chance(static_cast<std::uint64_t>(seed));
  bare_group g;
  model m;
  std::uint64_t now = 1'000'000;
  std::vector<std::uint64_t> ids;
  for (int step = 0; step < 3000; ++step) {
    now += chance() % 50 == 0 ? chance() % 30'000 : chance() % 20;
    const auto stamp = chance() % 10 == 0 ? now - std::min<std::uint64_t>(now, 500) : now;
    if (ids.empty() || chance() % 40 == 0) {
      const auto ttl_ms = 10'000 + chance() % 40'000;
      m.clock = std::max(m.clock, stamp);
      ids.push_back(g.open(stamp, ttl_ms));
      m.clients[ids.back()] = {ttl_ms, m.clock, 1, {}};
      continue;
    }
    const auto client = ids[ids.size() - 1 - chance() % std::min<std::size_t>(ids.size(), 6)];
    const auto known = m.clients.find(client);
    const auto base = known == m.clients.end() ? 1 : known->second.acked;
    const auto sequence = base + chance() % 80;
    const auto acked = chance() % 3 == 0 ? base + chance() % (sequence - base + 1) : base;
    const session_header h{client, sequence, acked, stamp, 0};
    const auto expected = m.send(h);
    const auto how = chance() % 4 == 0 ? outcome::refused : outcome::applied;
    const auto text = std::to_string(step);
    const auto found = g.send(h, text, how);
    INFO("seed " << seed << ", step " << step);
    REQUIRE(found.has_value() == expected.has_value());
    if (!found) {
      m.clients[client].answers[sequence] = {how, text};
      continue;
    }
    REQUIRE(found->how == expected->first);
    if (found->how == outcome::applied || found->how == outcome::refused) {
      REQUIRE(found->text == expected->second);
    }
  }
}

// ---- where they are kept -----------------------------------------------------------------------

const auto voters = raft::make_configuration({raft::node_id{1}});

/// As a host does it: the processor writes its key and refuses what reads "no".
std::string apply(group_state& state, std::uint64_t index, const session_header& h,
                  const std::string& command) {
  auto write = state.begin();
  sessions known(write->own());
  std::string text;
  if (h.client == 0) {
    static_cast<void>(known.open(h, log_index{index}, term{1}));
  } else {
    auto decided = known.begin(h, term{1});
    if (const auto* answered = std::get_if<session_answer>(&decided)) {
      text = "again: " + answered->text;
    } else {
      write->set_savepoint();
      write->put("k", write->get("k").value_or("") + command);
      const bool refused = command == "no";
      if (refused) write->rollback();
      known.remember(
          h, {refused ? outcome::refused : outcome::applied, command, log_index{index}, term{1}});
      text = command;
    }
  }
  known.flush();
  REQUIRE(write->commit({log_index{index}, term{1}, {}}).ok());
  return text;
}

TEST_CASE("sessions: a refusal is rolled back and remembered, across a restart and a snapshot") {
  scratch_directory directory;
  const raft::group_id group{7};
  const auto open = [&](const std::string& name) {
    return *state_store::open({directory.path() + name, 1U << 20U, 1U << 20U, nullptr});
  };
  {
    const auto store = open("/state");
    const auto state = *store->open_group(group, voters);
    apply(*state, 1, opening(0), "");
    CHECK(apply(*state, 2, {1, 1, 1, 0, 0}, "a") == "a");
    CHECK(apply(*state, 3, {1, 2, 1, 0, 0}, "no") == "no");
    CHECK(apply(*state, 4, {1, 3, 1, 0, 0}, "b") == "b");
    CHECK(state->view()->get("k") == "ab");
    CHECK_FALSE(state->view()->get("st"));  // no processor sees them
  }
  const auto store = open("/state");
  const auto state = *store->open_group(group, voters);
  CHECK(apply(*state, 5, {1, 2, 1, 0, 0}, "no") == "again: no");
  CHECK(apply(*state, 6, {1, 1, 1, 0, 0}, "a") == "again: a");
  REQUIRE(store->export_snapshot(group, directory.path() + "/snapshot"));
  const auto other = open("/other");
  REQUIRE(other->open_group(group, voters));
  REQUIRE(other->install_snapshot(group, directory.path() + "/snapshot").ok());
  const auto copied = *other->open_group(group, voters);
  CHECK(apply(*copied, 7, {1, 3, 1, 0, 0}, "b") == "again: b");
  CHECK(apply(*copied, 8, {1, 4, 4, 0, 0}, "c") == "c");
  CHECK(copied->view()->get("k") == "abc");
}

}  // namespace
}  // namespace troupe::persistence::sessions_test
