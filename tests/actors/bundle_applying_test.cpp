// The FSM caller with bundles: each command keeps its own reply, deadline, hold and skip.
#include "codec/control.hpp"
#include "fsm_caller_fixture.hpp"
#include "raft/bundle.hpp"

namespace troupe::testing::bundle_applying_test {
namespace {

using texts = std::vector<std::string>;
using batches = std::vector<texts>;

raft::entry_ptr make_bundle(std::uint64_t term, std::uint64_t index, const texts& commands) {
  auto e = std::make_shared<raft::entry>(*make_entry(term, index, ""));
  e->data = raft::data_for_entry(std::vector<raft::bytes>(commands.begin(), commands.end()));
  e->count = static_cast<std::uint32_t>(commands.size());
  return e;
}

TEST_CASE("bundle: each command has its own reply and deadline") {
  caller_rig r;
  r.expect(1, 1, 2);
  r.expect(1, 3, 1, 100ms);
  r.expect(1, 4, 1);
  r.t.pass(1s);
  r.commit({make_bundle(1, 1, {"a", "no", "late", "d"})});
  r.t.run();
  CHECK(*r.heard == answers{"outcome_unknown", "a", "refused", "d"});
  CHECK(r.member->applied == std::vector{raft::log_index{4}});
}

TEST_CASE("bundle: a processor that stops in its middle gets the rest, each command once") {
  caller_rig r;
  r.processor->commands_per_turn = 2;
  r.expect(1, 1, 5);
  r.commit({make_bundle(1, 1, {"a", "b", "c"}), make_bundle(1, 4, {"d", "e"})});
  r.t.run();
  CHECK(r.processor->batches == batches{{"a", "b"}, {"c", "d"}, {"e"}});
  CHECK(*r.heard == answers{"a", "b", "c", "d", "e"});
  CHECK(r.member->applied ==
        std::vector{raft::log_index{2}, raft::log_index{4}, raft::log_index{5}});
}

TEST_CASE("bundle: the limit of a batch counts commands") {
  caller_rig r(3);
  r.commit({make_bundle(1, 1, {"a", "b", "c", "d"}), make_bundle(1, 5, {"e", "f"}),
            make_bundle(1, 7, {"g", "h"})});
  r.t.run();
  CHECK(r.processor->batches == batches{{"a", "b", "c"}, {"d", "e", "f"}, {"g", "h"}});
}

TEST_CASE("bundle: a hold names the one command that cannot be applied") {
  caller_rig r;
  r.processor->lacks_for = "c";
  r.expect(1, 1, 4);
  r.commit({make_bundle(1, 1, {"a", "b", "c", "d"})});
  r.t.run();
  r.t.pass(1s);
  REQUIRE(r.held());
  CHECK(r.held()->at.index == raft::log_index{3});
  r.processor->lacks_for.clear();
  r.t.pass(2s);
  CHECK(*r.heard == answers{"a", "b", "c", "d"});
}

TEST_CASE("bundle: a skip leaves out exactly the command that it names") {
  caller_rig r;
  auto skip = std::make_shared<raft::entry>(
      *make_entry(1, 5, codec::encode_control({codec::control_kind::skip, 3, raft::term{1}})));
  skip->type = raft::entry_type::control;
  r.expect(1, 1, 4);
  r.commit({make_bundle(1, 1, {"a", "b", "poison", "d"}), skip});
  r.t.run();
  CHECK(r.processor->commands() == texts{"a", "b", "d"});
  CHECK(*r.heard == answers{"a", "b", "refused", "d"});
  CHECK(r.member->applied.back() == raft::log_index{5});
}

}  // namespace
}  // namespace troupe::testing::bundle_applying_test
