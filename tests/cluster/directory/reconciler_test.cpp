// One leader reconciles its group, in virtual time, with a directory that the test writes.
#include "actors/fsm_caller.hpp"
#include "cluster/directory/directory_placement.hpp"
#include "codec/configuration_context.hpp"
#include "groups/registry/replica_waker.hpp"
#include "tests/cluster/directory/told_directory.hpp"
#include "tests/groups/group_fixture.hpp"

namespace reconciler_test {

using namespace troupe;
using namespace troupe::testing;
using raft::node_id;

namespace {

const auto orders = codec::group_id_of("orders");

placement::generation generation_at(std::uint64_t index) {
  return {raft::term{1}, raft::log_index{index}};
}

std::vector<node_id> ids(std::initializer_list<std::uint64_t> numbers) {
  std::vector<node_id> list;
  for (const auto n : numbers) list.emplace_back(n);
  return list;
}

/// Node 1 leads nodes 1, 2 and 3. Its state was left by generation 10.
struct reconciled_group : scripted_group {
  groups::replica_waker waker;

  reconciled_group() {
    auto facts = std::make_shared<groups::node_facts>(*node.facts);
    facts->quiesce_after_ticks = 20;
    facts->nodes->learn_of({{node_id{4}, "node:4", 1}});
    node.facts = std::move(facts);
    node.placement = groups::make_directory_placement({node, directory, nullptr});
    links[4] = std::make_shared<told_link>();
    node.links->put(node_id{4}, spawn_link(t, links[4]));
    directory->state.mode = placement::placement_mode::running;

    const auto data = std::make_shared<persistence::memory_state>();
    auto write = data->begin();
    write->own().put(actors::address_book_key,
                     codec::encode_context({{}, raft::term{1}, raft::log_index{10}}));
    const raft::snapshot_point point{raft::log_index{1}, raft::term{1},
                                     raft::make_configuration(ids({1, 2, 3}))};
    REQUIRE(write->commit({point.index, point.term, point.peers}).ok());
    raft::restored_state restored;
    restored.snapshot = point;
    restored.hard.term = point.term;
    restored.last = restored.applied = point.index;
    writer->load = actors::loaded_member{{}, std::move(restored), data};
    waker.start(*t.system, node);
    has_level = false;  // the leader appends the entry itself
    start();
    // A restarted replica campaigns only once it knows what its peers have committed.
    for (const std::uint64_t peer : {2U, 3U}) from(peer, point.term, raft::commit_response{});
    term = lead();
    run_for(200ms);
    REQUIRE(status().level == codec::oldest_live_level);
  }

  void desire(std::vector<node_id> voters, std::uint64_t generation, bool is_converged = false) {
    auto& record = directory->state.groups[orders];
    record.id = orders;
    record.desired = raft::make_configuration(std::move(voters));
    record.generation = generation_at(generation);
    record.is_converged = is_converged;
    actors::send(*member, actors::due{});
    t.run();
  }

  /// The followers in `acknowledges` respond, with the log up to that index at most.
  void run_for(std::chrono::milliseconds span) {
    for (; span > 0ms; span -= 10ms) {
      sync();
      const auto core = status().core;
      for (const auto& [id, limit] : acknowledges) {
        if (core.quiesced) break;
        from(id, term, raft::append_response{true, std::min(core.last, limit), {}, {}, {}});
      }
      t.pass(10ms);
    }
  }

  /// The generations of the configuration entries that have one.
  std::vector<std::uint64_t> generations_written() const {
    std::vector<std::uint64_t> all;
    for (const auto& job : writer->jobs) {
      for (const auto& e : job.write->entries) {
        const auto context = codec::decode_context(e->data.view());
        if (e->peers && context) all.push_back(context->generation_index.value());
      }
    }
    return all;
  }

  std::shared_ptr<told_directory> directory = std::make_shared<told_directory>();
  std::map<std::uint64_t, raft::log_index> acknowledges{{2, raft::log_index::max()},
                                                        {3, raft::log_index::max()}};
  raft::term term;
};

}  // namespace

TEST_CASE("a leader ignores a placement that is older than the generation in its state") {
  reconciled_group g;
  g.desire(ids({1, 2, 4}), 9);
  g.run_for(500ms);
  CHECK(g.generations_written().empty());
  g.desire(ids({1, 2, 4}), 11);
  g.run_for(500ms);
  CHECK(g.generations_written() == std::vector<std::uint64_t>{11});
  g.desire(ids({1, 2, 3}), 10);
  g.run_for(500ms);
  CHECK(g.status().core.peers.is_learner(node_id{4}));
}

TEST_CASE("a learner that responds becomes a voter only once it has what is committed") {
  reconciled_group g;
  g.acknowledges[4] = raft::log_index{1};
  g.desire(ids({1, 2, 4}), 11);
  g.run_for(1s);
  CHECK(g.status().core.peers == raft::make_configuration(ids({1, 2, 3}), ids({4})));
  CHECK(g.directory->reports.empty());
  g.acknowledges[4] = raft::log_index::max();
  g.run_for(500ms);
  CHECK(g.status().core.peers == raft::make_configuration(ids({1, 2, 4})));
  CHECK(g.directory->reports.size() == 1);
}

TEST_CASE("a leader that is to leave hands over to a voter that stays, before the voters change") {
  reconciled_group g;
  g.acknowledges[4] = raft::log_index::max();
  g.desire(ids({2, 3, 4}), 11);
  g.run_for(200ms);
  const auto core = g.status().core;
  CHECK(core.peers == raft::make_configuration(ids({1, 2, 3}), ids({4})));
  CHECK((core.transferee == node_id{2} || core.transferee == node_id{3}));
  // That one does not take over.
  const auto other = node_id{core.transferee == node_id{2} ? 3U : 2U};
  g.run_for(600ms);
  CHECK(g.status().core.transferee == other);
  CHECK(g.status().core.peers == core.peers);
}

TEST_CASE("a leader does not remove itself if no voter stays: the new ones vote first") {
  reconciled_group g;
  g.acknowledges[4] = raft::log_index::max();
  g.desire(ids({4}), 11);
  g.run_for(250ms);
  CHECK(g.status().core.peers == raft::make_configuration(ids({1, 4})));
  CHECK(g.status().core.transferee == node_id{4});
  CHECK(g.directory->reports.empty());
}

TEST_CASE("a leader reports convergence, one report at a time, until the directory has it") {
  reconciled_group g;
  g.desire(ids({1, 2, 3}), 11);
  g.run_for(1s);
  auto& reports = g.directory->reports;
  REQUIRE(reports.size() == 1);
  CHECK(reports[0].reached == generation_at(11));
  CHECK(reports[0].entry == raft::log_position{g.term, g.status().core.commit});
  g.directory->unanswered.clear();
  g.run_for(1s);
  CHECK(reports.size() == 2);
  g.desire(ids({1, 2, 3}), 11, true);
  g.directory->unanswered.clear();
  g.run_for(1s);
  CHECK(reports.size() == 2);
}

TEST_CASE("an idle group stays quiescent when the directory changes or an outside node is lost") {
  reconciled_group g;
  g.desire(ids({1, 2, 3}), 10, true);
  REQUIRE(g.t.pass_until([&] {
    for (const std::uint64_t id : {2, 3}) {
      for (const auto& sent : std::exchange(g.links[id]->plain, {})) {
        const auto* beat = std::get_if<raft::heartbeat_request>(&sent.messages.back().body);
        if (beat != nullptr)
          g.from(id, g.term, raft::heartbeat_response{beat->round, beat->quiesce});
      }
    }
    return g.status().core.quiesced;
  }));
  g.desire(ids({1, 2, 3}), 10, true);
  g.node.link_changes->set_connected(node_id{4}, false);
  g.t.pass(1s);
  const auto reads = g.directory->reads;
  g.t.pass(10s);
  CHECK(g.status().core.quiesced);
  CHECK(g.directory->reads == reads);
}

TEST_CASE("while placement is paused, a leader leaves a converged group as it is") {
  reconciled_group g;
  g.directory->state.mode = placement::placement_mode::paused;
  g.desire(ids({1, 2, 4}), 11, true);
  g.run_for(500ms);
  CHECK(g.generations_written().empty());
}

TEST_CASE("a fixed group follows its record only once the directory has taken over") {
  reconciled_group g;
  auto& state = g.directory->state;
  state.mode = placement::placement_mode::every_node;
  state.members = raft::make_configuration(ids({1, 2, 3}));
  g.desire(ids({1, 2}), 11);
  g.run_for(500ms);
  CHECK(g.generations_written().empty());
  state.roles.emplace();
  g.desire(ids({1, 2}), 11, true);
  g.run_for(500ms);
  CHECK(g.generations_written().empty());

  const bool stays_joint = GENERATE(false, true);
  if (stays_joint) state.roles->joint = generation_at(11);
  g.desire(ids({1, 2}), 11);
  g.run_for(500ms);
  CHECK(g.status().core.peers.voters == ids({1, 2}));
  CHECK(g.status().core.peers.is_joint() == stays_joint);
  CHECK(g.directory->reports.empty() == stays_joint);
}

}  // namespace reconciler_test
