// Which stored groups count as unregistered, and when one may be erased.
#include "node/stored_groups.hpp"

#include "codec/group_name.hpp"
#include "tests/actors/actor_fixture.hpp"
#include "tests/persistence/log_fixture.hpp"
#include "tests/persistence/scratch_directory.hpp"

namespace troupe::groups::stored_groups_test {
namespace {

using namespace std::chrono_literals;

/// The log has two commands of `orders`, of which the state has applied the first.
struct stored_orders {
  const raft::group_id id = codec::group_id_of("orders");
  testing::test_system t;
  persistence::scratch_directory scratch;
  std::unique_ptr<persistence::log_store> log =
      *persistence::log_store::open({scratch.path() + "/log"});
  std::unique_ptr<persistence::state_store> states =
      *persistence::state_store::open({scratch.path() + "/state"});

  stored_orders() {
    const auto write =
        persistence::log_fixture::write_of(1, {1, 1}, raft::hard_state{raft::term{1}, {}});
    const persistence::group_write job{id, &write};
    REQUIRE(log->load(id, persistence::voters_of({1})));
    REQUIRE(log->append({&job, 1}).ok());
    const auto state = *states->open_group(id, persistence::voters_of({1}));
    REQUIRE(state->begin()->commit({raft::log_index{1}, raft::term{1}, {}}).ok());
  }

  [[nodiscard]] stored_groups start() const { return {*t.system, *log, *states, scratch.path()}; }
  [[nodiscard]] std::optional<error_code> erase(stored_groups& on) {
    std::optional<error_code> outcome;
    on.erase(id, {}, [&outcome](const error& e) { outcome = e.code; });
    t.run();
    return outcome;
  }
};

}  // namespace

TEST_CASE_METHOD(stored_orders, "a group is neither reported nor erased while groups are added") {
  auto stored = start();
  CHECK(stored.unregistered().empty());
  CHECK(erase(stored) == error_code::change_pending);
  stored.claim("orders");
  stored.finish_adding();
  CHECK(stored.unregistered().empty());
  CHECK(erase(stored) == error_code::refused);
  CHECK(log->groups_with_history().contains(id));
}

TEST_CASE_METHOD(stored_orders, "an unclaimed group is reported after the grace period") {
  start().claim("orders");
  auto stored = start();
  t.pass(stored_groups::default_grace - 1s);
  stored.claim("users");
  t.pass(stored_groups::default_grace - 1s);
  CHECK(stored.is_adding());
  t.pass(1s);
  REQUIRE(stored.unregistered().size() == 1);
  const auto found = stored.unregistered().front();
  CHECK(found.stored.name == "orders");
  CHECK(found.stored.problems.at(0).kind == problem_kind::unregistered);
  CHECK(found.stored.core.applied == raft::log_index{1});
  CHECK(found.last_command == raft::log_index{2});
  stored.claim("orders");
  CHECK(stored.unregistered().empty());
}

TEST_CASE_METHOD(stored_orders, "an erasure that a crash interrupted is reported and repeated") {
  REQUIRE(states->erase(id).ok());
  auto stored = start();
  stored.finish_adding();
  CHECK(stored.unregistered().size() == 1);
  CHECK(erase(stored) == error_code::ok);
  CHECK(stored.unregistered().empty());
  CHECK_FALSE(log->has_history());
  CHECK(erase(stored) == error_code::ok);
}

TEST_CASE_METHOD(stored_orders, "an erasure that cannot wait, or waits at a stop, is answered") {
  std::vector<error_code> heard;
  const auto hear = [&heard](const error& e) { heard.push_back(e.code); };
  auto stored = start();
  stored.finish_adding();
  stored.erase(id, {}, hear);
  stored.erase(id, {}, hear);
  stored.stop();
  stored.erase(id, {}, hear);
  CHECK(heard ==
        std::vector{error_code::overloaded, error_code::shutting_down, error_code::shutting_down});
  CHECK(log->has_history());
}

}  // namespace troupe::groups::stored_groups_test
