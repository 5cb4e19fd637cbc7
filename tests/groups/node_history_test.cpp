// What a node remembers of its contacts, and how a replica measures a pause with that.
#include "groups/tables/node_history.hpp"

#include <catch2/catch.hpp>

#include "groups/member/leader_changes.hpp"

namespace node_history_test {

using namespace std::chrono_literals;
using troupe::groups::leader_arrival;
using troupe::groups::leader_pause_timer;
using troupe::groups::node_history;
namespace raft = troupe::raft;

constexpr raft::node_id us{1};
constexpr raft::node_id peer{2};

node_history::time_point at(std::chrono::milliseconds time) {
  return node_history::time_point(time);
}

raft::soft_state led_by(raft::node_id leader, std::uint64_t term) {
  return {leader == us ? raft::role::leader : raft::role::follower, raft::term{term}, leader};
}

TEST_CASE("a node that has stood still is no witness until its second pulse") {
  node_history history;
  history.pulse(us, at(1s), at(2s));
  history.pulse(us, at(2s), at(3s));
  CHECK(history.report(at(3s)).contacts.at(0).to_ms == troupe::groups::contact_not_ended);
  CHECK(history.report(at(20s)).contacts.at(0).to_ms == 2000);
  history.pulse(us, at(20s), at(22s));
  history.pulse(us, at(21s), at(23s));
  const auto contacts = history.report(at(21s)).contacts;
  REQUIRE(contacts.size() == 2);
  CHECK(contacts[0].to_ms == 2000);
  CHECK(contacts[1].from_ms == 21'000);
}

TEST_CASE("a node is no witness of the time whose contacts or changes it has dropped") {
  node_history history;
  history.pulse(us, at(1s), at(1h));
  for (std::size_t i = 0; i < troupe::groups::contacts_max; ++i) {
    const std::chrono::seconds begin(10 + (2 * static_cast<int>(i)));
    history.set_contact(peer, true, at(begin));
    history.set_contact(peer, false, at(begin + 1s));
  }
  for (std::uint64_t i = 0; i <= troupe::groups::leader_changes_max; ++i) {
    history.note({.found_ms = 5000 + i});
  }
  const auto report = history.report(at(10min));
  CHECK(report.contacts.size() == troupe::groups::contacts_max);
  CHECK(report.contacts.at(0).from_ms == 11'000);
  CHECK(report.changes_since_ms == 5001);
}

TEST_CASE("an idle replica's pause starts when its leader's node was lost, not when it wakes") {
  node_history history;
  history.set_contact(peer, true, at(1s));
  leader_pause_timer timer(us, 100ms);
  static_cast<void>(timer.changed(led_by(peer, 1), history, at(2s)));
  history.set_contact(peer, false, at(60s));
  history.set_contact(peer, true, at(61s));  // it has restarted before this replica's turn to wake
  timer.was_dormant(at(63s));
  CHECK(!timer.changed(led_by({}, 1), history, at(63s)));
  const auto change =
      timer.changed(led_by(us, 2), history, at(64s)).value_or(troupe::groups::leader_change{});
  CHECK(change.from == peer);
  CHECK(change.arrival == leader_arrival::elected);
  CHECK(change.lost_ms == 60'000);
}

}  // namespace node_history_test
