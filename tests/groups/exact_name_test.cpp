// Released clients take a group's exact name from the text of an error, and address their retries
// to it. So these texts are part of the wire format.
#include "tests/groups/group_fixture.hpp"

namespace exact_name_test {

using namespace troupe;
using namespace troupe::testing;

TEST_CASE("a replica of a kind's group quotes its exact name when it declines a command") {
  scripted_group g;
  groups::group_spec spec{"tenant:a", codec::group_id_of("orders"),
                          [&g](caf::actor_system& s, const auto& /*state*/) {
                            return spawn_yes(s, g.applied);
                          }};
  spec.app = "tenant";
  spec.is_of_kind = true;
  g.member = g.t.keep(groups::spawn_group(*g.t.system, g.node, spec));
  actors::send(*g.member, actors::due{});
  g.t.run();
  const bool knows_leader = GENERATE(false, true);
  if (knows_leader) g.from(2, raft::term{1}, raft::heartbeat_request{});

  error why;
  const auto done =
      std::make_shared<actors::promise>([&why](const result& r) { why = r.error(); }, error{});
  actors::send(*g.member,
               groups::propose_request{raft::bytes("a"), {}, g.t.now() + 5s, false, done});
  g.t.run();
  CHECK(why.code == (knows_leader ? error_code::not_leader : error_code::no_leader));
  const auto quoted = "'tenant:a@" + std::to_string(spec.id.value()) + "'";
  CHECK_THAT(why.message, Catch::Contains(quoted));
  CHECK_THAT(groups::group_entry(spec.name, spec.id, spec.app, true).not_taken()->message,
             Catch::Contains(quoted));
}

}  // namespace exact_name_test
