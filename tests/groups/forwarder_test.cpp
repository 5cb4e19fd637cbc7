// The forwarder: asks whoever leads, goes back to the local member when nothing happened, and
// repeats no write whose outcome is unknown.
#include "groups/requests/forwarder.hpp"

#include "codec/group_name.hpp"
#include "groups/group_placement.hpp"
#include "groups/requests/local_backend.hpp"
#include "groups/requests/write_trace.hpp"
#include "tests/actors/actor_fixture.hpp"

namespace forwarder_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

struct told_group {
  std::vector<groups::propose_request> proposals;
  std::vector<groups::query_request> queries;
  std::vector<groups::transfer_request> transfers;
  std::vector<groups::change_request> changes;
  std::vector<groups::control_request> controls;

  /// Gives back all that it has been offered. Returns how many those were.
  std::size_t decline(std::uint64_t leader) {
    std::size_t count = 0;
    const auto each = [&](auto& offered) {
      for (const auto& r : std::exchange(offered, {})) {
        r.done->decline(raft::node_id{leader});
        ++count;
      }
    };
    each(proposals);
    each(queries);
    each(transfers);
    each(changes);
    each(controls);
    return count;
  }
};

/// A member that keeps what it is asked.
groups::group_actor spawn_told_group(test_system& t, std::shared_ptr<told_group> told) {
  return t.keep(t.system->spawn(
      [](groups::group_actor::pointer,
         const std::shared_ptr<told_group>& hear) -> groups::group_actor::behavior_type {
        return {[](const actors::peer_messages&) {},
                [](const actors::log_stable&) {},
                [](const actors::fetched&) {},
                [](const actors::applied&) {},
                [](const actors::reconfigured&) {},
                [](const actors::exported&) {},
                [](const actors::snapshot_sent&) {},
                [](const actors::installed&) {},
                [](const actors::log_compacted&) {},
                [](actors::due) {},
                [](const actors::peer_lost&) {},
                [](const actors::level_agreed&) {},
                [](groups::rescue_request&) {},
                [](const groups::found_groups&) {},
                [=](groups::control_request& r) { hear->controls.push_back(std::move(r)); },
                [=](groups::query_request& r) { hear->queries.push_back(std::move(r)); },
                [=](groups::request_batch& batch) {
                  for (auto& r : batch.proposals->take()) hear->proposals.push_back(std::move(r));
                },
                [=](groups::transfer_request& r) { hear->transfers.push_back(std::move(r)); },
                [=](groups::change_request& r) { hear->changes.push_back(std::move(r)); },
                [](const groups::snapshot_request&) {},
                [](const groups::status_request&) {},
                [](actors::apply_now) {},
                [](actors::flush) {}};
      },
      std::move(told)));
}

struct forwarder_rig {
  forwarder_rig() {
    auto known = std::make_shared<groups::node_facts>();
    known->self = raft::node_id{1};
    known->nodes = std::make_shared<groups::peer_table>(
        std::map<raft::node_id, std::string>{{raft::node_id{2}, "node:2"}}, codec::known_nodes{});
    patience = known->tick * known->election_timeout_ticks;
    for (std::uint64_t n : {1, 2, 3}) links->put(raft::node_id{n}, spawn_link(t, link));
    entry->set_actor(spawn_told_group(t, local));
    directory->put(entry);
    forwarder = t.keep(groups::spawn_forwarder(*t.system, {known, directory, links, *t.ticker}));
    const groups::node_parts node;
    node.router->set(forwarder);
    backend.emplace(known, directory, [this] { return t.now(); });
    backend->route_to_shards(node);
  }
  ~forwarder_rig() {
    backend->stop();
    entry->set_actor(std::nullopt);
  }

  completion hear(const std::string& label) {
    return [done = make_promise(heard, label)](result r) { done->answer(std::move(r)); };
  }
  /// The replica gives back what has been submitted.
  void decline(std::uint64_t leader) {
    t.run();
    local->decline(leader);
    t.run();
  }
  void propose(const std::string& text, std::uint64_t leader,
               std::chrono::milliseconds timeout = 1s) {
    backend->propose("g", raft::bytes(text), {timeout, {}}, hear(text));
    decline(leader);
  }
  void leads(std::uint64_t node, bool former_is_gone = false) {
    actors::send(*forwarder, groups::leader_changed{"g", raft::node_id{node}, former_is_gone});
    t.run();
  }
  void answer_link(std::size_t request, error_code code) {
    link->requests.at(request).done->fail(code, "says the other node");
    t.run();
  }

  std::chrono::milliseconds patience{};
  std::shared_ptr<told_link> link = std::make_shared<told_link>();
  std::shared_ptr<told_group> local = std::make_shared<told_group>();
  std::shared_ptr<answers> heard = std::make_shared<answers>();
  std::shared_ptr<groups::local_groups> directory = std::make_shared<groups::local_groups>();
  std::shared_ptr<actors::peer_links> links = std::make_shared<actors::peer_links>();
  groups::group_entry_ptr entry =
      std::make_shared<groups::group_entry>("g", codec::group_id_of("g"));
  test_system t{[](caf::actor_system_config& c) { troupe::groups::register_messages(c); }};
  std::optional<groups::forwarder_actor> forwarder;
  std::optional<groups::local_backend> backend;
};

/// Nodes 2, 3 and 4 hold the shard `app:0`.
struct one_shard : groups::group_placement {
  std::optional<groups::group_route> route(const std::string&) const override {
    return groups::group_route{raft::group_id{7},
                               {raft::node_id{2}, raft::node_id{3}, raft::node_id{4}}};
  }
  groups::name_check check_name(const std::string& group, bool) const override {
    if (group == "app:0" || group == known_after_catching_up.value_or("")) return {};
    return {result(raft::unexpected(error{error_code::unknown_group, {}, {}})), true};
  }
  void catch_up(std::function<void(error)> done) override {
    known_after_catching_up = "new:0";
    done({});
  }
  bool may_wait(const std::string&, std::string_view) const override { return false; }
  std::unique_ptr<groups::membership_plan> plan_for(const groups::group_spec&) override {
    return nullptr;
  }
  bool has_moved_from(raft::group_id, codec::generation, raft::node_id) const override {
    return false;
  }
  std::uint32_t version_for(raft::group_id, const raft::configuration&) const override { return 0; }

  std::optional<std::string> known_after_catching_up;
};

/// Node 1 of five, with its backend.
struct shard_rig {
  shard_rig() {
    std::map<raft::node_id, std::string> addresses;
    for (std::uint64_t n = 1; n <= 5; ++n) addresses[raft::node_id{n}] = address_of(n);
    auto facts = std::make_shared<groups::node_facts>();
    facts->self = raft::node_id{1};
    facts->requests_max = 16;
    facts->nodes = std::make_shared<groups::peer_table>(addresses, codec::known_nodes{});
    for (std::uint64_t n = 2; n <= 5; ++n) {
      node.links->put(raft::node_id{n}, spawn_link(t, links[n] = std::make_shared<told_link>()));
      facts->nodes->connected(raft::node_id{n}, codec::newest_group_level);
    }
    node.facts = facts;
    node.placement = std::make_shared<one_shard>();
    node.router->set(t.keep(groups::spawn_forwarder(
        *t.system, {facts, node.groups, node.links, *t.ticker, node.placement})));
    backend =
        std::make_shared<groups::local_backend>(facts, node.groups, [this] { return t.now(); });
    backend->route_to_shards(node);
  }
  shard_rig(const shard_rig&) = delete;
  shard_rig& operator=(const shard_rig&) = delete;
  ~shard_rig() {
    backend->stop();
    for (const auto& entry : node.groups->all()) entry->set_actor(std::nullopt);
  }

  static std::string address_of(std::uint64_t n) { return "node:" + std::to_string(n); }
  completion hear() {
    return [into = heard](const result& r) {
      into->emplace_back(name_of(r ? error_code::ok : r.error().code));
    };
  }
  void propose() { backend->propose("app:0", raft::bytes("a"), {1s, {}}, hear()); }
  /// Gives this node a replica, of a fixed group unless there is an `app`.
  groups::group_entry_ptr add_replica(const std::string& name, const std::string& app = {},
                                      bool is_of_kind = false) {
    auto entry = std::make_shared<groups::group_entry>(name, raft::group_id{7}, app, is_of_kind);
    entry->set_actor(spawn_told_group(t, local));
    entry->set_serves(groups::group_entry::service::all);
    node.groups->put(entry);
    return entry;
  }
  void submit(groups::request_source from, const std::string& group, bool forwarded = true) {
    codec::request sent;
    codec::address_to(sent, group);
    sent.timeout_ms = 60'000;
    sent.forwarded = forwarded;
    backend->submit(std::move(sent), {from}, hear());
    t.run();
  }
  /// Responds to the one request in flight. Returns its node, as "2" or "via 2"; or "none".
  std::string respond(error_code code, std::uint64_t hint = 0) {
    t.run();
    for (const auto& [n, link] : links) {
      if (link->requests.empty()) continue;
      REQUIRE(link->requests.size() == 1);
      const auto sent = std::exchange(link->requests, {}).front();
      if (code == error_code::ok) sent.done->answer(response{});
      sent.done->fail(code, "says the other node", hint == 0 ? "" : address_of(hint));
      t.run();
      return (sent.request.forwarded ? "" : "via ") + std::to_string(n);
    }
    return "none";
  }

  std::shared_ptr<answers> heard = std::make_shared<answers>();
  test_system t{[](caf::actor_system_config& c) { troupe::groups::register_messages(c); }};
  std::map<std::uint64_t, std::shared_ptr<told_link>> links;
  std::shared_ptr<told_group> local = std::make_shared<told_group>();
  groups::node_parts node;
  std::shared_ptr<groups::local_backend> backend;
};

}  // namespace

TEST_CASE("a proposal goes to the leader's node with the time that is left, and no further") {
  forwarder_rig r;
  r.propose("a", 2, 300ms);
  REQUIRE(r.link->requests.size() == 1);
  const auto& sent = r.link->requests[0].request;
  CHECK(sent.kind == codec::request_kind::propose);
  CHECK(sent.group == "g");
  CHECK(sent.data.view() == "a");
  CHECK(sent.timeout_ms == 300);
  CHECK(sent.forwarded);
  r.link->requests[0].done->answer(response{raft::bytes("done"), {}, {}});
  CHECK(*r.heard == answers{"a done"});
}

TEST_CASE("what surely did not happen goes back to the local member, after a pause") {
  const auto code = GENERATE(error_code::not_leader, error_code::no_leader, error_code::unreachable,
                             error_code::shutting_down);
  forwarder_rig r;
  r.propose("a", 2);
  r.answer_link(0, code);
  r.t.pass(19ms);
  CHECK(r.local->proposals.empty());
  r.t.pass(6ms);
  REQUIRE(r.local->proposals.size() == 1);
  CHECK(r.local->proposals[0].command.view() == "a");
  CHECK(r.heard->empty());
}

TEST_CASE("what may have happened, or would not help, is told to the caller at once") {
  const auto code =
      GENERATE(error_code::outcome_unknown, error_code::term_mismatch, error_code::refused,
               error_code::overloaded, error_code::disk_full, error_code::too_large);
  forwarder_rig r;
  r.propose("a", 2);
  r.answer_link(0, code);
  CHECK(*r.heard == answers{"a " + std::string(name_of(code))});
  r.t.pass(2s);
  CHECK(r.local->proposals.empty());
  CHECK(r.link->requests.size() == 1);
}

TEST_CASE("without a leader a proposal waits, and is given up when its time would be over") {
  forwarder_rig r;
  r.entry->set_actor(std::nullopt);
  r.propose("brief", 0, 50ms);
  r.propose("long", 0, 200ms);
  r.propose("hopeless", 0, 20ms);
  CHECK(*r.heard == answers{"hopeless no_leader"});
  r.t.pass(60ms);
  CHECK(*r.heard == answers{"hopeless no_leader", "brief no_leader"});
  r.entry->set_actor(spawn_told_group(r.t, r.local));
  r.t.pass(30ms);
  REQUIRE(r.local->proposals.size() == 1);
  CHECK(r.local->proposals[0].command.view() == "long");
  r.t.pass(1s);
  CHECK(r.t.timers() == 0);
}

TEST_CASE("a group's paused requests are repeated once and in order as soon as it has a leader") {
  forwarder_rig r;
  for (const auto* text : {"a", "b", "c"}) r.propose(text, 0);
  for (const auto* other : {"f", "h"}) {
    actors::send(*r.forwarder, groups::leader_changed{other, raft::node_id{1}, false});
  }
  r.t.run();
  CHECK(r.local->proposals.empty());
  r.leads(1);
  std::string offered;
  for (const auto& p : r.local->proposals) offered += p.command.view();
  CHECK(offered == "abc");
  r.t.pass(100ms);
  CHECK(r.local->proposals.size() == 3);
  CHECK(r.t.timers() == 0);
}

TEST_CASE("a request that pauses before a new group's replica exists goes there once it serves") {
  shard_rig r;
  r.backend->query("app:0", raft::bytes("q"), {1s}, r.hear());
  CHECK(r.respond(error_code::no_leader) == "2");
  const auto entry = r.add_replica("app:0", "app", true);
  actors::send(*r.node.router->get(),
               groups::leader_changed{entry->exact_name(), raft::node_id{2}, false});
  r.t.run();
  REQUIRE(r.local->queries.size() == 1);
  std::exchange(r.local->queries, {}).front().done->answer(response{});
  CHECK(*r.heard == answers{"ok"});
}

TEST_CASE("a node never forwards to itself, nor to a node that it has no link to") {
  const auto leader = GENERATE(as<std::uint64_t>{}, 1, 4);
  forwarder_rig r;
  r.propose("a", leader);
  CHECK(r.link->requests.empty());
  r.t.pass(30ms);
  CHECK(r.local->proposals.size() == 1);
}

TEST_CASE("a proposal whose link is ended has an unknown outcome and is not repeated") {
  forwarder_rig r;
  r.propose("a", 2);
  r.link->requests.clear();  // with the link that held it
  r.t.pass(1s);
  CHECK(*r.heard == answers{"a outcome_unknown"});
  CHECK(r.local->proposals.empty());
}

TEST_CASE("a write that a former leader was asked for is given up once another leads") {
  const bool is_gone = GENERATE(false, true);
  forwarder_rig r;
  r.propose("before", 2, 10s);
  r.leads(3, is_gone);
  r.propose("after", 2, 10s);
  if (!is_gone) {
    // It may be alive and answer what it took while it led.
    CHECK(r.heard->empty());
    r.t.pass(r.patience - 10ms);
    CHECK(r.heard->empty());
    r.t.pass(20ms);
  }
  CHECK(*r.heard == answers{"before outcome_unknown"});
  r.t.pass(5s);
  CHECK(r.heard->size() == 1);
  // Its answer comes too late to be told, or to be acted on.
  r.answer_link(0, error_code::not_leader);
  r.t.pass(100ms);
  CHECK(r.heard->size() == 1);
  CHECK(r.local->proposals.empty());
  CHECK(r.t.timers() == 0);
}

TEST_CASE("a former leader that answers in time is believed, and so is the one that leads now") {
  forwarder_rig r;
  r.propose("a", 2, 10s);
  r.leads(3);
  r.link->requests[0].done->answer(response{raft::bytes("done"), {}, {}});
  r.propose("b", 3, 10s);
  r.t.pass(2 * r.patience);
  CHECK(*r.heard == answers{"a done"});
  r.leads(3);
  r.t.pass(2 * r.patience);
  CHECK(*r.heard == answers{"a done"});
}

TEST_CASE("a change of members is given up with its leader, another group's write is not") {
  forwarder_rig r;
  r.backend->change(
      "g", {raft::joint_transition::automatic, {{raft::change_kind::remove, raft::node_id{3}, {}}}},
      5s, r.hear("c"));
  r.decline(2);
  REQUIRE(r.link->requests.size() == 1);
  actors::send(*r.forwarder, groups::leader_changed{"another", raft::node_id{3}, true});
  r.t.run();
  CHECK(r.heard->empty());
  r.leads(1, true);
  CHECK(*r.heard == answers{"c outcome_unknown"});
}

TEST_CASE("a query that its member could not serve comes back to it after a pause") {
  forwarder_rig r;
  r.backend->query("g", raft::bytes("q"), {1s}, r.hear("q"));
  r.decline(2);
  CHECK(r.link->requests.empty());
  CHECK(r.local->queries.empty());
  r.t.pass(25ms);
  REQUIRE(r.local->queries.size() == 1);
  CHECK(r.local->queries[0].request.view() == "q");
}

TEST_CASE("transfers and changes that a member cannot take yet come back to it until it is late") {
  forwarder_rig r;
  const auto ask = [&](const std::string& label, std::chrono::milliseconds timeout) {
    r.backend->transfer("g", "2", timeout, r.hear(label));
    r.backend->change(
        "g",
        {raft::joint_transition::automatic, {{raft::change_kind::remove, raft::node_id{3}, {}}}},
        timeout, r.hear(label));
    r.decline(0);
  };
  ask("late", 15ms);
  CHECK(*r.heard == answers{"late no_leader", "late no_leader"});
  ask("in time", 60ms);
  r.t.pass(25ms);
  REQUIRE(r.local->transfers.size() == 1);
  CHECK(r.local->transfers[0].to == raft::node_id{2});
  REQUIRE(r.local->changes.size() == 1);
  CHECK(r.heard->size() == 2);
}

TEST_CASE("a trace is passed on to the leader") {
  forwarder_rig r;
  const auto trace = std::make_shared<groups::write_trace>(
      codec::trace_context{std::string(32, 'a'), std::string(16, 'b')}, "test", r.t.now());
  r.backend->propose("g", raft::bytes("a"), {.trace = trace.get()}, r.hear("a"));
  r.decline(2);
  CHECK(r.link->requests.at(0).request.trace == trace->context());
  CHECK(r.link->requests.at(0).request.data.view() == "a");
}

TEST_CASE("a decision that a follower declines goes to the leader, also if the group is full") {
  forwarder_rig r;
  while (r.entry->admit(0, groups::node_facts().requests_max, 1)) {
  }
  r.backend->control("g", {codec::control_kind::compare}, r.hear("compare"));
  r.decline(2);
  const auto& sent = r.link->requests.at(0).request;
  CHECK(sent.service == codec::service_kind::control);
  CHECK(codec::decode_group_control(sent.data.view()).value().group == r.entry->id());
}

TEST_CASE("declined writes keep their order and their places, and free those when they end") {
  forwarder_rig r;
  for (const auto* text : {"a", "b", "c"}) {
    r.backend->propose("g", raft::bytes(text), {1s, {}}, r.hear(text));
  }
  r.decline(0);
  r.t.pass(30ms);
  r.decline(2);
  CHECK(r.entry->waiting() == 3);
  for (const auto& sent : r.link->requests) sent.done->answer(response{sent.request.data, {}, {}});
  CHECK(*r.heard == answers{"a a", "b b", "c c"});
  CHECK(r.entry->waiting() == 0);
  CHECK(r.entry->waiting_bytes() == 0);
}

TEST_CASE("a write that its replica drops is repeated only if the replica has not taken it") {
  const bool is_taken = GENERATE(false, true);
  forwarder_rig r;
  r.backend->propose("g", raft::bytes("a"), {1s, {}}, r.hear("a"));
  r.t.run();
  if (is_taken) {
    r.local->proposals.at(0).done->if_dropped(
        std::make_shared<const error>(error{error_code::outcome_unknown, {}, {}}));
  }
  r.local->proposals.clear();
  r.t.pass(100ms);
  CHECK(r.local->proposals.size() == (is_taken ? 0 : 1));
  CHECK(*r.heard == (is_taken ? answers{"a outcome_unknown"} : answers{}));
}

TEST_CASE("a promise that a replica has declined can no longer answer or repeat its write") {
  forwarder_rig r;
  r.backend->propose("g", raft::bytes("a"), {1s, {}}, r.hear("a"));
  r.t.run();
  auto stale = r.local->proposals.at(0).done;
  r.decline(2);
  stale->decline(raft::node_id{3});
  stale->fail(error_code::no_leader, "too late");
  stale.reset();
  r.t.pass(100ms);
  CHECK(r.link->requests.size() == 1);
  CHECK(r.local->proposals.empty());
  CHECK(r.heard->empty());
}

TEST_CASE("a declined write of a client or peer is redirected or fails, and is not sent on") {
  const auto from = GENERATE(groups::request_source::client, groups::request_source::peer);
  const auto leader = GENERATE(as<std::uint64_t>{}, 0, 1, 2);
  shard_rig r;
  r.add_replica("g");
  r.submit(from, "g");
  REQUIRE(r.local->decline(leader) == 1);
  r.t.pass(100ms);
  CHECK(r.respond(error_code::ok) == "none");
  CHECK(r.local->proposals.empty());
  CHECK(*r.heard == answers{leader == 2 ? "not_leader" : "no_leader"});
}

TEST_CASE("a client that follows no hints has its write forwarded only by a node with a replica") {
  shard_rig r;
  r.add_replica("g");
  r.submit(groups::request_source::client, "g", false);
  r.local->decline(2);
  CHECK(r.respond(error_code::ok) == "2");
  r.submit(groups::request_source::client, "app:0", false);
  CHECK(r.respond(error_code::ok) == "none");
  CHECK(*r.heard == answers{"ok", "not_leader"});
}

TEST_CASE("a declined write does not reach a later group of the same name, but a query does") {
  shard_rig r;
  r.add_replica("t:a", "t", true);
  r.backend->propose("t:a", raft::bytes("a"), {1s, {}}, r.hear());
  r.backend->query("t:a", raft::bytes("q"), {1s}, r.hear());
  r.t.run();
  REQUIRE(r.local->decline(0) == 2);
  const auto later = std::make_shared<groups::group_entry>("t:a", raft::group_id{8}, "t", true);
  later->set_actor(spawn_told_group(r.t, r.local));
  later->set_serves(groups::group_entry::service::all);
  r.node.groups->remove(raft::group_id{7});
  r.node.groups->put(later);
  r.t.pass(30ms);
  CHECK(r.local->proposals.empty());
  CHECK(r.local->queries.size() == 1);
  CHECK(*r.heard == answers{"unknown_group"});
}

TEST_CASE("a write that a shard's replica fails as it leaves goes to another holder") {
  shard_rig r;
  const auto entry = r.add_replica("app:0", "app");
  r.propose();
  r.t.run();
  entry->set_takes_part(false);
  const auto code = GENERATE(error_code::no_leader, error_code::outcome_unknown);
  r.local->proposals.at(0).done->fail(code, "not a member");
  CHECK(r.respond(error_code::ok) == (code == error_code::no_leader ? "2" : "none"));
  CHECK(r.heard->size() == 1);
  CHECK(entry->waiting() == 0);
}

TEST_CASE("a shard's leader is found by hints, and remembered until it fails") {
  shard_rig r;
  r.propose();
  CHECK(r.respond(error_code::not_leader, 4) == "2");
  CHECK(r.respond(error_code::ok) == "4");
  r.propose();
  CHECK(r.respond(error_code::outcome_unknown) == "4");
  for (int i = 0; i < 2; ++i) {
    r.propose();
    CHECK(r.respond(error_code::ok) == "3");
  }
  CHECK(*r.heard == answers{"ok", "outcome_unknown", "ok", "ok"});
}

TEST_CASE("a write that a replica has sent to a former leader follows its hint, also by a relay") {
  shard_rig r;
  r.add_replica("g");
  r.backend->propose("g", raft::bytes("a"), {1s, {}}, r.hear());
  r.t.run();
  r.local->decline(2);
  CHECK(r.respond(error_code::not_leader, 3) == "2");
  CHECK(r.respond(error_code::unreachable) == "3");
  CHECK(r.respond(error_code::refused).starts_with("via"));
  CHECK(*r.heard == answers{"refused"});
}

TEST_CASE("a name that may be new is unknown only after the node has caught up") {
  shard_rig r;
  const bool exists = GENERATE(true, false);
  r.backend->propose(exists ? "new:0" : "none:0", raft::bytes("a"), {1s, {}}, r.hear());
  CHECK(r.respond(error_code::ok) == (exists ? "2" : "none"));
  CHECK(*r.heard == answers{exists ? "ok" : "unknown_group"});
}

TEST_CASE("a request is repeated if its replica drops it, and not if the replica fails it") {
  shard_rig r;
  const auto local = std::make_shared<told_group>();
  const auto entry = std::make_shared<groups::group_entry>("g", raft::group_id{9});
  entry->set_actor(spawn_told_group(r.t, local));
  r.node.groups->put(entry);
  r.backend->query("g", raft::bytes("q"), {1s}, r.hear());
  r.t.run();
  REQUIRE(local->queries.size() == 1);
  std::optional<error> failure;
  SECTION("it is dropped") {}
  SECTION("the error has the same text") {
    failure = *entry->not_taken();
  }
  SECTION("a processor has chosen a reason of its own") {
    failure = error{error_code::refused, {}, {}, error_reason{255}};
  }
  if (failure) local->queries.front().done->fail(*failure);
  local->queries.clear();
  r.t.pass(30ms);
  CHECK(local->queries.size() == (failure ? 0 : 1));
  CHECK(*r.heard == (failure ? answers{std::string(name_of(failure->code))} : answers{}));
  r.backend->stop();
  local->queries.clear();
}

TEST_CASE("a write to a shard is repeated only if it was not applied, also through a relay") {
  const auto [code, is_repeated] = GENERATE(Catch::Generators::table<error_code, bool>({
      {error_code::no_leader, true},
      {error_code::unreachable, true},
      {error_code::shutting_down, true},
      {error_code::unknown_group, true},
      {error_code::outcome_unknown, false},
      {error_code::overloaded, false},
      {error_code::term_mismatch, false},
      {error_code::refused, false},
  }));
  shard_rig r;
  r.propose();
  const bool is_relayed = GENERATE(false, true);
  if (is_relayed) r.respond(error_code::unreachable);
  CHECK(r.respond(code).starts_with("via") == is_relayed);
  r.t.pass(30ms);
  CHECK((r.respond(error_code::ok) != "none") == is_repeated);
  CHECK(*r.heard == answers{std::string(name_of(is_repeated ? error_code::ok : code))});
}

TEST_CASE("a write to a shard has an unknown outcome only if it is lost on its way") {
  shard_rig r;
  r.propose();
  r.t.run();
  std::string expected = "outcome_unknown";
  SECTION("the link is restarted") {
    r.links[2]->requests.clear();
  }
  SECTION("the forwarder is restarted while the link has the write") {
    test_system::end(*r.node.router->get());
    r.respond(error_code::ok);
    expected = "ok";
  }
  SECTION("the forwarder is restarted during a pause") {
    r.respond(error_code::no_leader);
    test_system::end(*r.node.router->get());
    expected = "no_leader";
  }
  SECTION("the node stops during a pause") {
    r.respond(error_code::no_leader);
    r.backend->stop();
    test_system::end(*r.node.router->get());
    expected = "shutting_down";
  }
  r.t.pass(100ms);
  CHECK(r.respond(error_code::ok) == "none");
  CHECK(*r.heard == answers{expected});
}

TEST_CASE("a holder relays while the leader is unreachable, and any node if no holder is left") {
  shard_rig r;
  const auto others = GENERATE(true, false);
  r.propose();
  r.t.run();
  for (const std::uint64_t n : {2, 3, 4}) {
    if (n == 4 || !others) r.node.facts->nodes->disconnected(raft::node_id{n});
  }
  r.respond(error_code::not_leader, 4);
  CHECK(r.respond(error_code::unreachable) == "4");
  CHECK(r.respond(error_code::ok) == (others ? "via 3" : "via 5"));
}

TEST_CASE("a shard's requests go straight to relays for an election timeout, or until one fails") {
  shard_rig r;
  r.propose();
  r.respond(error_code::unreachable);
  r.respond(error_code::ok);
  const auto timeout = r.node.facts->tick * r.node.facts->election_timeout_ticks;
  r.t.pass(timeout / 2);
  r.propose();
  SECTION("the time is over") {
    CHECK(r.respond(error_code::ok).starts_with("via"));
    r.t.pass(timeout / 2);
    r.propose();
  }
  SECTION("a relay fails") {
    CHECK(r.respond(error_code::no_leader).starts_with("via"));
    r.t.pass(30ms);
  }
  CHECK(r.respond(error_code::ok).size() == 1);  // a node, and not as a relay
}

TEST_CASE("hints that lead in a circle are followed a few times between pauses") {
  shard_rig r;
  r.propose();
  std::uint64_t hops = 0;
  while (hops < 100 && r.respond(error_code::not_leader, 3 - hops % 2) != "none") ++hops;
  CHECK(hops == 4);
  for (int i = 0; i < 100; ++i) {
    r.t.pass(10ms);
    r.respond(error_code::no_leader);
  }
  CHECK(*r.heard == answers{"no_leader"});
}

TEST_CASE("a relay passes a request on once, and reports what became of it") {
  const auto code = GENERATE(error_code::ok, error_code::not_leader, error_code::unreachable,
                             error_code::outcome_unknown);
  shard_rig r;
  r.add_replica("app:0", "app");
  r.submit(groups::request_source::relay, "app:0", false);
  r.local->decline(3);
  CHECK(r.respond(code, 4) == "3");
  r.t.pass(100ms);
  CHECK(r.respond(error_code::ok) == "none");
  CHECK(*r.heard == answers{std::string(name_of(code))});
}

TEST_CASE("a relay without a replica passes a request to a holder, which does not relay it") {
  shard_rig r;
  r.submit(groups::request_source::relay, "app:0", false);
  CHECK(r.respond(error_code::not_leader, 4) == "2");
  CHECK(*r.heard == answers{"not_leader"});
}

TEST_CASE("a relay gives a write up with the leader that it has asked") {
  shard_rig r;
  r.add_replica("app:0", "app");
  r.submit(groups::request_source::relay, "app:0", false);
  r.local->decline(3);
  r.t.run();
  REQUIRE(r.links[3]->requests.size() == 1);
  actors::send(*r.node.router->get(), groups::leader_changed{"app:0", raft::node_id{4}, true});
  r.t.run();
  CHECK(*r.heard == answers{"outcome_unknown"});
}

TEST_CASE("requests to shards on other nodes are limited, and free their places") {
  shard_rig r;
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < 17; ++i) r.propose();
    CHECK(std::exchange(*r.heard, {}) == answers{"overloaded"});
    r.t.run();
    for (const auto& [n, link] : r.links) link->requests.clear();
    r.t.run();
    CHECK(std::exchange(*r.heard, {}).size() == 16);
  }
}

TEST_CASE("a group that has all the node's places leaves another group one") {
  shard_rig r;
  for (int i = 0; i < 20; ++i) r.propose();
  CHECK(std::exchange(*r.heard, {}) == answers(4, "overloaded"));
  r.backend->propose("new:0", raft::bytes("a"), {1s, {}}, r.hear());
  r.t.run();
  CHECK(r.heard->empty());
}

TEST_CASE("a paused request goes to the local replica once that serves the shard") {
  shard_rig r;
  r.backend->query("app:0", raft::bytes("q"), {1s, consistency::local}, r.hear());
  r.respond(error_code::no_leader);
  const auto local = std::make_shared<told_group>();
  const auto entry = std::make_shared<groups::group_entry>("app:0", raft::group_id{7}, "app");
  entry->set_actor(spawn_told_group(r.t, local));
  entry->set_serves(groups::group_entry::service::local_reads);
  r.node.groups->put(entry);
  r.t.pass(30ms);
  REQUIRE(local->queries.size() == 1);
  CHECK(local->queries[0].request.view() == "q");
  CHECK(local->queries[0].consistency == consistency::local);
  std::exchange(local->queries, {}).front().done->answer(response{});
  CHECK(*r.heard == answers{"ok"});
}

}  // namespace forwarder_test
