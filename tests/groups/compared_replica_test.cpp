// Three replicas compare their states in virtual time.
#include "groups/replicas/compared_replica.hpp"

#include <catch2/catch.hpp>
#include <deque>

#include "persistence/memory_state.hpp"

namespace compared_replica_test {
namespace {

using namespace troupe;
using namespace std::chrono_literals;
using groups::compared_replica;
using raft::log_index;

raft::configuration with_learners(std::uint64_t voters, std::uint64_t learners) {
  raft::configuration all;
  for (std::uint64_t id = 1; id <= voters + learners; ++id) {
    (id <= voters ? all.voters : all.learners).emplace_back(id);
  }
  return all;
}

struct trio {
  struct member {
    raft::node_id id;
    groups::group_entry_ptr entry = std::make_shared<groups::group_entry>("g", raft::group_id{9});
    persistence::memory_space state{};
    std::uint64_t applied = 0;
    std::size_t lag = 0;  ///< entries
    bool is_down = false;
    std::weak_ptr<const persistence::state_view> pinned{};
    std::optional<compared_replica> replica{};

    groups::pinned_replica pin() {
      const std::shared_ptr<const persistence::state_view> view = state.view();
      pinned = view;
      return {entry->monitor()->facts().start, {{log_index{applied}, raft::term{1}}, view}};
    }
    [[nodiscard]] bool is_wrong() const { return entry->differs() && entry->differs()->is_ours; }
    [[nodiscard]] bool has_stopped() const {
      return entry->differs() && entry->differs()->has_no_majority;
    }
  };

  /// The members are nodes 1 to N.
  explicit trio(const raft::configuration& all = with_learners(3, 0)) {
    for (const auto id : all.members()) {
      auto& m = members.emplace_back(member{id});
      m.entry->monitor()->record([&all](actors::replica_facts& f) {
        f.is_loading = false;
        f.members = all;
      });
      start(m);
    }
    run(tick);
  }

  void start(member& m) {
    const auto poll = [this, &m](log_index index,
                                 const std::function<void(groups::hash_replies)>& done) {
      in_flight.emplace_back([this, &m, index, done] {
        groups::hash_replies replies;
        for (auto& other : members) {
          if (&other == &m || other.is_down) continue;
          replies[other.id] = other.replica->respond(index, log_index{other.applied}, now);
        }
        done(replies);
      });
    };
    const auto propose = [this](const completion& done) {
      log.push_back(true);
      in_flight.emplace_back([done, at = log_index{log.size()}] { done(response{{}, at, {}}); });
    };
    m.replica.emplace(m.entry,
                      compared_replica::host{m.id, [&m] { return m.pin(); }, poll, propose});
  }

  void run(std::chrono::milliseconds time) {
    for (const auto end = now + time; now < end; now += tick) {
      if (is_busy) log.push_back(false);
      for (auto& m : members) apply(m);
      for (const auto& deliver : std::exchange(in_flight, {})) deliver();
      for (auto& m : members) m.replica->advance(now);
    }
  }
  void apply(member& m) const {
    while (!m.is_down && m.applied + m.lag < log.size()) {
      if (log[m.applied++]) {
        m.replica->reached(m.pin(), now);
      } else {
        m.state.apply({{"dlast", std::to_string(m.applied)}});
      }
    }
  }
  void fill(int slices) {
    for (int i = 0; i < slices; ++i) {
      const std::string value(compared_replica::slice_bytes, 'v');
      for (auto& m : members) m.state.apply({{"d" + std::to_string(i), value}});
    }
  }
  void check(std::size_t at, std::chrono::milliseconds time = 2s) {
    members[at].replica->check(now);
    run(time);
  }
  void compare(std::size_t at) {
    members[at].replica->compare([this](const auto& r) { results.push_back(r); });
  }

  static constexpr std::chrono::milliseconds tick{50};
  actors::clock::time_point now{1h};
  bool is_busy = false;
  std::vector<bool> log{false};  ///< true: a `compare` entry
  std::deque<member> members;
  std::vector<std::function<void()>> in_flight;
  std::vector<groups::comparison_result> results;
};

}  // namespace

TEST_CASE("a difference in any slice is found, and only a busy group logs an entry for it") {
  trio t;
  t.is_busy = GENERATE(false, true);
  t.fill(3);
  t.members[2].state.apply({{GENERATE("d0", "d1", "dz"), "wrong"}});
  t.check(0);
  CHECK(std::ranges::count(t.log, true) == (t.is_busy ? 1 : 0));
  CHECK(t.members[2].is_wrong());
  CHECK_FALSE(t.members[0].is_wrong());
  CHECK(t.members[0].entry->differs());
  for (const auto& m : t.members) CHECK(m.pinned.expired());
}

TEST_CASE("replicas that begin their checks together end at the same entry") {
  trio t;
  t.is_busy = true;
  t.fill(8);
  t.members[2].state.apply({{"dz", "wrong"}});
  t.check(0, trio::tick);
  t.check(1, trio::tick);
  t.check(2);
  CHECK(t.members[2].is_wrong());
}

TEST_CASE("a replica that always lags compares itself with the hashes that the others have kept") {
  trio t;
  t.is_busy = true;
  t.members[2].lag = 2 * compared_replica::lag_timeout / trio::tick;
  t.members[2].state.apply({{"dz", "wrong"}});
  t.check(0, compared_replica::lag_timeout + 2s);
  REQUIRE_FALSE(t.members[2].is_wrong());
  t.check(0, compared_replica::lag_timeout);
  CHECK(std::ranges::count(t.log, true) == 2);
  CHECK(t.members[2].is_wrong());
}

TEST_CASE("a restarted replica is outvoted by copies that were once found equal") {
  trio t;
  for (auto& m : t.members) m.entry->copied(log_index{1});
  t.check(0);
  t.members[2].state.apply({{"dz", "wrong"}});
  t.start(t.members[2]);
  t.check(2);
  CHECK(t.members[2].is_wrong());
}

TEST_CASE("a replica stops reading at a replayed entry for which no other has a hash") {
  trio t;
  t.fill(8);
  auto replayed = t.members[0].pin();
  t.log.push_back(false);
  t.members[0].replica->reached(std::move(replayed), t.now);
  t.run(trio::tick);
  REQUIRE_FALSE(t.members[0].pinned.expired());
  t.run(trio::tick);
  CHECK(t.members[0].pinned.expired());
  CHECK(t.log.size() == 2);
}

TEST_CASE("the hash of a state that a snapshot has replaced does not count") {
  trio t;
  auto& rebuilt = t.members[2];
  rebuilt.state.apply({{"dz", "wrong"}});
  t.check(2, trio::tick);
  rebuilt.state.apply({{"dz", std::nullopt}});
  rebuilt.entry->monitor()->record([](actors::replica_facts& f) { ++f.start; });
  t.check(0);
  for (const auto& m : t.members) CHECK_FALSE(m.entry->differs());
}

TEST_CASE("a requested comparison is at a new entry, and is equal only if all members take part") {
  trio t;
  t.is_busy = true;
  t.members[1].is_down = GENERATE(false, true);
  t.members[0].lag = 20;
  t.log.push_back(true);
  const log_index before{t.log.size()};
  t.compare(0);
  t.run(3s);
  REQUIRE(t.results.size() == 1);
  REQUIRE(t.results[0]);
  CHECK(t.results[0]->own.content.index > before);
  CHECK(t.results[0]->are_all_equal() == !t.members[1].is_down);
}

TEST_CASE("a requested comparison fails if the replica does not reach its entry") {
  trio t;
  t.members[0].lag = 1;
  t.compare(0);
  t.run(compared_replica::entry_timeout + 1s);
  REQUIRE(t.results.size() == 1);
  REQUIRE_FALSE(t.results[0]);
  CHECK(t.results[0].error().code == error_code::read_timed_out);
}

TEST_CASE("a comparison offers the state to a member that waits for one") {
  trio t;
  t.members[2].entry->set_lacks_data(true);
  t.check(0);
  CHECK(t.members[0].entry->take_to_heal() == t.members[2].id);
}

TEST_CASE("a member that lags does not restart the others' comparison") {
  trio t;
  t.is_busy = true;
  t.fill(8);
  t.members[2].lag = 20;
  t.members[2].state.apply({{"dz", "wrong"}});
  t.run(2s);
  t.check(0, 3 * trio::tick);
  t.check(2, 5s);
  CHECK(std::ranges::count(t.log, true) == 1);
  CHECK(t.members[2].is_wrong());
}

TEST_CASE("a difference has no majority while the replica that would decide is a copy or down") {
  trio t;
  const auto witness = GENERATE(as<std::string>{}, "independent", "copy", "down");
  if (witness == "copy") t.members[1].entry->copied(log_index{1});
  t.members[1].is_down = witness == "down";
  t.members[2].state.apply({{"dz", "wrong"}});
  t.check(0);
  CHECK(t.members[2].is_wrong() == (witness == "independent"));
  for (const auto* m : {&t.members[0], &t.members[2]}) {
    CHECK(m->entry->differs().value().has_no_majority == (witness != "independent"));
  }
}

TEST_CASE("a replica that waits to be rebuilt does not stop the others") {
  trio t;
  t.members[1].entry->copied(log_index{1});
  t.members[2].state.apply({{"dz", "wrong"}});
  t.check(0);
  REQUIRE(t.members[0].entry->differs());
  t.members[2].entry->monitor()->record([](actors::replica_facts& f) {
    f.difference = {codec::replica_state::diverged, {}};
  });
  t.check(0);
  CHECK_FALSE(t.members[0].entry->differs());
}

TEST_CASE("two of three voters decide a difference whatever a learner holds") {
  trio t(with_learners(3, 1));
  const auto learner = GENERATE(as<std::string>{}, "down", "empty", "copy", "wrong");
  t.members[3].is_down = learner == "down";
  t.members[3].entry->set_lacks_data(learner == "empty");
  if (learner == "copy") t.members[3].entry->copied(log_index{1});
  if (learner == "wrong") t.members[3].state.apply({{"dz", "wrong"}});
  t.members[2].state.apply({{"dz", "wrong"}});
  t.check(0);
  CHECK(t.members[2].is_wrong());
  CHECK(t.members[3].is_wrong() == (learner == "wrong"));
  for (const auto& m : t.members) CHECK_FALSE(m.has_stopped());
}

TEST_CASE("a learner that differs from the voters is rebuilt and stops none of them") {
  trio t(with_learners(GENERATE(1U, 2U, 3U), 1));
  if (GENERATE(false, true)) {
    for (auto& m : t.members) m.entry->copied(log_index{1});
  }
  t.members.back().state.apply({{"dz", "wrong"}});
  t.check(0);
  for (const auto& m : t.members) {
    CHECK(m.is_wrong() == (&m == &t.members.back()));
    CHECK_FALSE(m.has_stopped());
  }
}

TEST_CASE("a learner that differs from the only voter that responds stops only itself") {
  trio t(with_learners(3, 1));
  t.members[1].is_down = t.members[2].is_down = true;
  t.members[3].state.apply({{"dz", "wrong"}});
  t.check(0);
  CHECK_FALSE(t.members[0].has_stopped());
  CHECK(t.members[3].has_stopped());
}

TEST_CASE("copies that were found equal count although a learner is down") {
  trio t(with_learners(3, 1));
  t.members[3].is_down = true;
  for (auto& m : t.members) m.entry->copied(log_index{1});
  t.check(0);
  t.members[2].state.apply({{"dz", "wrong"}});
  t.check(2);
  CHECK(t.members[2].is_wrong());
}

TEST_CASE("in a joint configuration a difference is decided by a majority of both sets") {
  auto joint = with_learners(3, 0);
  joint.outgoing = {raft::node_id{1}, raft::node_id{2}, raft::node_id{4}};
  trio t(joint);
  const std::size_t down = GENERATE(1U, 3U);
  t.members[down].is_down = true;
  t.members[2].state.apply({{"dz", "wrong"}});
  t.check(0);
  CHECK(t.members[2].is_wrong() == (down == 3));
  CHECK(t.members[0].has_stopped() == (down == 1));
}

TEST_CASE("a recheck resumes a stopped replica, and reads only if a member has passed its hash") {
  trio t;
  const bool has_passed = GENERATE(false, true);
  t.fill(8);
  t.members[1].is_down = true;
  t.members[2].state.apply({{"dz", "wrong"}});
  t.check(0);
  const auto recheck = [&t] {
    t.members[0].replica->recheck(t.now);
    CHECK(t.members[0].pinned.expired());
    t.run(3s);
  };
  recheck();
  REQUIRE(t.members[0].has_stopped());
  if (has_passed) t.log.push_back(false);
  t.members[1].is_down = false;
  recheck();
  CHECK_FALSE(t.members[0].has_stopped());
  CHECK(std::ranges::count(t.log, true) == (has_passed ? 1 : 0));
}

}  // namespace compared_replica_test
