// The next step of a request, for every source, type, stage and state of the local replica.
#include "groups/requests/route_rules.hpp"

#include <catch2/catch.hpp>
#include <vector>

namespace route_rules_test {

using namespace troupe;
using namespace troupe::groups;
using enum request_source;
using enum request_type;
using enum request_stage;
using enum replica_service;
using action = route_action;

namespace {

constexpr raft::node_id asked{2};
constexpr raft::node_id leader{3};

struct situation {
  request_facts request;
  local_replica here;
  known_way known;

  [[nodiscard]] route_step step() const { return next_route_step(request, here, known); }
};

std::vector<situation> every_situation() {
  std::vector<local_replica> replicas{{}};
  for (const auto service : {present, local_reads, serving}) {
    for (const int flags : {0, 1, 2, 3}) replicas.push_back({service, flags % 2 == 1, flags > 1});
  }
  std::vector<request_facts> requests;
  for (const auto from : {program, client, peer, relay}) {
    for (const auto type : {command, query, local_query, administration, control}) {
      for (const auto stage : {arrived, unserved, declined, due}) {
        requests.push_back({from, type, stage});
      }
      for (const auto failure : {error_code::not_leader, error_code::unreachable}) {
        requests.push_back({from, type, failed, {asked}, 1, failure});
      }
    }
  }
  const std::vector<known_way> ways{{}, {leader}, {{}, true}};
  std::vector<situation> all;
  for (const auto& request : requests) {
    for (const auto& here : replicas) {
      for (const auto& known : ways) all.push_back({request, here, known});
    }
  }
  return all;
}

}  // namespace

TEST_CASE("a request that arrives is offered to a replica that has the service it needs") {
  struct row {
    request_source from;
    request_type type;
    bool is_of_kind;
    replica_service needed;
  };
  for (const auto& [from, type, is_of_kind, needed] : {
           row{program, command, false, serving},
           row{program, query, false, serving},
           row{program, local_query, false, local_reads},
           row{program, administration, false, local_reads},
           row{program, control, false, present},
           row{client, command, false, local_reads},
           row{client, command, true, serving},
           row{client, query, true, local_reads},
           row{client, administration, true, present},
           row{peer, command, true, local_reads},
           row{peer, query, false, local_reads},
           row{peer, local_query, false, local_reads},
           row{peer, control, false, present},
           row{relay, command, true, local_reads},
       }) {
    for (const auto service : {absent, present, local_reads, serving}) {
      CAPTURE(from, type, is_of_kind, service);
      CHECK(next_route_step({from, type}, {service, false, is_of_kind}).action ==
            (service >= needed ? action::offer : action::route));
    }
  }
}

TEST_CASE("a request that is due goes where its source and the local replica allow") {
  struct row {
    request_source from;
    local_replica here;
    route_step without_leader;
    route_step with_leader;
  };
  for (const auto& [from, here, without_leader, with_leader] : {
           row{program, {serving, true}, {action::offer}, {action::offer}},
           row{program, {serving, false}, {action::wait}, {action::wait}},
           row{program, {local_reads, true}, {action::check_name}, {action::send, leader}},
           row{program, {}, {action::check_name}, {action::send, leader}},
           row{peer, {serving, true}, {action::offer}, {action::offer}},
           row{peer, {serving, false}, {action::fail}, {action::fail}},
           row{client, {local_reads, true}, {action::fail}, {action::fail}},
           row{relay, {}, {action::fail}, {action::fail}},
       }) {
    CAPTURE(from, here.service, here.is_running);
    CHECK(next_route_step({from, query, due}, here) == without_leader);
    CHECK(next_route_step({from, query, due}, here, {leader}) == with_leader);
  }
}

TEST_CASE("a declined request that only the leader can do goes there, or its sender is told to") {
  const auto type = GENERATE(command, administration, control);
  const auto step = [type](request_source from, const known_way& known) {
    return next_route_step({from, type, declined}, {serving, true}, known);
  };
  CHECK(step(program, {leader}) == route_step{action::send, leader});
  CHECK(step(program, {{}, true}) == route_step{action::send, {}, true});
  CHECK(step(program, {}).action == action::wait);
  CHECK(step(relay, {leader}) == route_step{action::send, leader});
  CHECK(step(peer, {leader}) == route_step{action::redirect, leader});
  CHECK(step(client, {leader}) == route_step{action::redirect, leader});
  for (const auto from : {client, peer, relay}) {
    CHECK(step(from, {{}, true}).action == action::fail);
  }
}

TEST_CASE("a declined query waits, but that of another node not for a restart") {
  CHECK(next_route_step({program, query, declined}, {serving, false}).action == action::wait);
  CHECK(next_route_step({peer, query, declined}, {serving, true}, {leader}).action == action::wait);
  CHECK(next_route_step({peer, query, declined}, {serving, false}).action == action::fail);
}

TEST_CASE("a request that another node has failed takes a few hops, and none after a relay") {
  request_facts request{program, command, failed, {asked}, 1, error_code::not_leader};
  CHECK(next_route_step(request, {}, {leader}) == route_step{action::send, leader});
  CHECK(next_route_step(request, {}).action == action::wait);
  request.failure = error_code::unreachable;
  CHECK(next_route_step(request, {}) == route_step{action::send, asked, true});
  SECTION("it has taken enough hops") {
    request.hops = hops_max;
  }
  SECTION("a relay has failed it") {
    request.last.is_relay = true;
  }
  CHECK(next_route_step(request, {}, {leader}).action == action::wait);
}

TEST_CASE("no request of a client or peer leaves the node, and a relayed one only once") {
  for (const auto& s : every_situation()) {
    const auto [from, type, stage, last, hops, failure] = s.request;
    if (from == program || s.step().action != action::send) continue;
    CAPTURE(from, type, stage);
    REQUIRE(from == relay);
    REQUIRE(stage == declined);
    REQUIRE_FALSE(s.step().is_cut_off);  // so not through a second relay
  }
  CHECK(pass_on(client, {}).action == action::redirect);
  CHECK(pass_on(peer, {}).action == action::redirect);
}

TEST_CASE("a request from outside that was not screened never reaches the replica") {
  for (const auto& s : every_situation()) {
    if (s.request.from == program || s.request.stage != unserved) continue;
    REQUIRE(s.step().action == action::check_name);
  }
}

TEST_CASE("a fixed group's query stays on its node") {
  for (const auto& s : every_situation()) {
    if (!is_query(s.request.type) || s.here.service != serving) continue;
    if (s.request.stage == failed || s.request.stage == unserved) continue;  // it never gets there
    const auto next = s.step().action;
    CAPTURE(s.request.from, s.request.stage, next);
    REQUIRE((next == action::offer || next == action::wait || next == action::fail));
  }
}

TEST_CASE("a declined request is offered again only after a pause, and none to a missing replica") {
  for (const auto& s : every_situation()) {
    if (s.step().action != action::offer) continue;
    REQUIRE(s.request.stage != declined);
    REQUIRE(s.here.service != absent);
  }
}

TEST_CASE("only its deadline ends a request of this program") {
  for (const auto& s : every_situation()) {
    if (s.request.from != program) continue;
    REQUIRE(s.step().action != action::fail);
    REQUIRE(s.step().action != action::redirect);
  }
}

TEST_CASE("a request that the replica has failed goes on only with no_leader, from a lost shard") {
  const auto goes_on = [](request_source from, error_code code, replica_service service) {
    return outlives_replica({.from = from, .failure = code}, {service});
  };
  CHECK(goes_on(program, error_code::no_leader, present));
  CHECK_FALSE(goes_on(program, error_code::no_leader, serving));
  CHECK_FALSE(goes_on(peer, error_code::no_leader, present));
  for (const auto code :
       {error_code::outcome_unknown, error_code::refused, error_code::overloaded}) {
    CHECK_FALSE(goes_on(program, code, present));
  }
}

TEST_CASE("a wait searches for a leader for four election timeouts, each time that it loses one") {
  using namespace std::chrono_literals;
  leader_search search;
  leader_search::time_point now;
  const auto is_over_after = [&](std::chrono::milliseconds time, const request_facts& request) {
    return search.is_over(request, now += time, 1s);
  };
  const request_facts here{.type = query, .stage = declined};
  for (int loss = 0; loss < 2; ++loss) {
    CHECK_FALSE(is_over_after(1min, here));
    for (int pause = 1; pause < 20; ++pause) CHECK_FALSE(is_over_after(200ms, here));
  }
  SECTION("on this node") {
    CHECK(is_over_after(200ms, here));
  }
  SECTION("another node's search counts") {
    CHECK(is_over_after(4s, {.type = query, .stage = failed, .failure = error_code::no_leader}));
  }
  SECTION("another node's wait does not") {
    CHECK_FALSE(is_over_after(
        1min, {.type = query, .stage = failed, .failure = error_code::read_timed_out}));
  }
}

}  // namespace route_rules_test
