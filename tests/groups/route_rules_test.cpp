// The next step of a request, for every source and state of the local replica.
#include "groups/requests/route_rules.hpp"

#include <catch2/catch.hpp>

namespace route_rules_test {

using namespace troupe;
using namespace troupe::groups;
using enum request_source;
using enum route_action;

constexpr raft::node_id asked{2};
constexpr raft::node_id leader{3};

TEST_CASE("a request that is due goes where its source and the local replica allow") {
  struct row {
    request_source from;
    bool is_served;
    route_step without_leader;
    route_step with_leader;
  };
  for (const auto& [from, is_served, without_leader, with_leader] : {
           row{replica, true, {serve_here}, {serve_here}},
           row{replica, false, {fail}, {fail}},
           row{program, true, {serve_here}, {serve_here}},
           row{program, false, {check_name}, {route_action::send, leader}},
           row{redirected, true, {check_name}, {route_action::send, leader}},
           row{redirected, false, {check_name}, {route_action::send, leader}},
           row{relayed, true, {route_action::send, asked}, {route_action::send, asked}},
           row{relayed, false, {route_action::send, asked}, {route_action::send, asked}},
       }) {
    CAPTURE(from, is_served);
    const request_facts request{from, request_stage::due, {asked}};
    CHECK(next_route_step(request, is_served, {}) == without_leader);
    CHECK(next_route_step(request, is_served, {leader}) == with_leader);
  }
}

TEST_CASE("a request that the replica has declined goes to the leader or a relay, or waits") {
  const request_facts request{replica, request_stage::declined};
  CHECK(next_route_step(request, true, {leader}) == route_step{route_action::send, leader});
  CHECK(next_route_step(request, true, {{}, true}) == route_step{route_action::send, {}, true});
  CHECK(next_route_step(request, true, {}).action == route_action::wait);
}

TEST_CASE("a request that another node has failed takes a few hops, and none after a relay") {
  request_facts request{
      GENERATE(replica, program), request_stage::failed, {asked}, 1, error_code::not_leader};
  CHECK(next_route_step(request, false, {leader}) == route_step{route_action::send, leader});
  CHECK(next_route_step(request, false, {}).action == route_action::wait);
  request.failure = error_code::unreachable;
  CHECK(next_route_step(request, false, {}) == route_step{route_action::send, asked, true});
  SECTION("it has taken enough hops") {
    request.hops = hops_max;
  }
  SECTION("a relay has failed it") {
    request.last.is_relay = true;
  }
  CHECK(next_route_step(request, false, {leader}).action == route_action::wait);
}

}  // namespace route_rules_test
