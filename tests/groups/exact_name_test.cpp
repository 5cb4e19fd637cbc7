// Clients take a group's ID from the text of an error, and address their retries to it. So these
// texts are part of the wire format.
#include "groups/requests/forwarder.hpp"
#include "groups/requests/local_backend.hpp"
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
  const auto entry = std::make_shared<groups::group_entry>(spec.name, spec.id, spec.app, true);
  g.node.groups->put(entry);
  g.node.router->set(g.t.keep(groups::spawn_forwarder(
      *g.t.system, {g.node.facts, g.node.groups, g.node.links, *g.t.ticker})));
  groups::local_backend backend(g.node.facts, g.node.groups, [&g] { return g.t.now(); });
  backend.route_to_shards(g.node);
  g.member = g.t.keep(groups::spawn_group(*g.t.system, g.node, spec));
  actors::send(*g.member, actors::due{});
  g.t.run();

  auto expected = error_code::no_leader;
  SECTION("it knows no leader") {
    entry->set_actor(g.member);
  }
  SECTION("it knows the leader") {
    entry->set_actor(g.member);
    g.from(2, raft::term{1}, raft::heartbeat_request{});
    expected = error_code::not_leader;
  }
  SECTION("it drops the command") {}
  SECTION("the forwarder is gone too") {
    g.node.router->set(std::nullopt);
  }

  codec::request_reply reply;
  backend.submit({.group = "tenant:a", .timeout_ms = 5'000, .expected_term = {}, .data = {}},
                 {groups::request_source::peer}, [&reply](const result& r) {
                   reply.code = r.error().code;
                   reply.message = r.error().message;
                 });
  g.t.run();
  entry->set_actor(std::nullopt);
  CHECK(reply.code == expected);
  CHECK_THAT(reply.message, Catch::Contains("'tenant:a@" + to_string(spec.id) + "'"));
  std::string body;
  codec::append_reply(reply, body);
  CHECK(codec::decode_replies(raft::bytes(body)).value().at(0).group_id == spec.id);
}

}  // namespace exact_name_test
