// A follower whose log is far behind the read index that its leader gives it.
#include "tests/groups/group_fixture.hpp"

namespace read_lag_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

constexpr raft::term leaders_term{1};

/// Follows node 2, with an empty log that was complete when the replica started.
struct follower : scripted_group {
  explicit follower(bool is_shard) {
    const auto id = codec::group_id_of("orders");
    entry = std::make_shared<groups::group_entry>("orders", id, is_shard ? "orders" : "");
    node.groups->put(entry);
    groups::group_spec spec{"orders", id, [this](caf::actor_system& s, const auto& /*state*/) {
                              return spawn_yes(s, applied);
                            }};
    spec.app = entry->app();
    member = t.keep(groups::spawn_group(*t.system, node, spec));
    actors::send(*member, actors::due{});
    t.run();
    append(1);
    from(2, leaders_term, raft::read_index_response{raft::read_id{1}, raft::log_index{1}});
    t.run();
    REQUIRE(why_not_ready().empty());
  }

  /// The leader sends the entry at `index`, which is committed.
  void append(std::uint64_t index) {
    auto next = std::make_shared<raft::entry>();
    next->term = leaders_term;
    next->index = raft::log_index{index};
    from(2, leaders_term,
         raft::append_request{raft::log_index{index - 1},
                              index == 1 ? raft::term{} : leaders_term,
                              next->index,
                              {next}});
    t.run();
    sync();
  }
  /// The leader responds to the replica's second read with index 2, and sends only heartbeats.
  void fall_behind() {
    const auto heartbeat = [this] {
      from(2, leaders_term, raft::heartbeat_request{});
      t.pass(50ms);
    };
    heartbeat();
    from(2, leaders_term, raft::read_index_response{raft::read_id{2}, raft::log_index{2}});
    for (int i = 0; i < 5; ++i) heartbeat();
    REQUIRE(entry->serves() == groups::group_entry::service::all);
    REQUIRE(why_not_ready().empty());
    for (int i = 0; i < 2; ++i) heartbeat();
  }

  groups::group_entry_ptr entry;
};

}  // namespace

TEST_CASE("a shard's replica that is far behind gives up its queries until it has caught up") {
  follower g(true);
  actors::send(*g.member, groups::query_request{raft::bytes("q"), consistency::linearizable,
                                                g.t.now() + 5s, g.promise("q")});
  g.fall_behind();
  CHECK(g.declined->size() == 1);
  CHECK(g.entry->serves() == groups::group_entry::service::local_reads);
  CHECK(g.why_not_ready().empty());
  g.append(2);
  CHECK(g.entry->serves() == groups::group_entry::service::all);
}

TEST_CASE("a replica notifies the forwarder each time that it begins to serve") {
  follower g(true);
  const auto& notices = g.forwarder->leaders;
  REQUIRE(notices.size() == 1);
  CHECK(notices[0].leader == raft::node_id{2});
  actors::send(*g.member, groups::query_request{raft::bytes("q"), consistency::linearizable,
                                                g.t.now() + 5s, g.promise("q")});
  g.fall_behind();
  CHECK(notices.size() == 1);
  g.append(2);
  CHECK(notices.size() == 2);
}

TEST_CASE("a node is not ready while it receives a snapshot of a group that is on every node") {
  follower g(false);
  g.entry->note_snapshot_part();
  g.fall_behind();
  CHECK(g.why_not_ready() == "orders: catching up");
  g.append(2);
  CHECK(g.why_not_ready().empty());
}

}  // namespace read_lag_test
