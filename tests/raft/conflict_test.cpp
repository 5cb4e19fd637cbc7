// No message from a peer aborts a replica: it drops the message or stops.
#include <catch2/catch.hpp>

#include "cluster.hpp"

namespace troupe::raft::testing {
namespace {

/// A follower of node 2 in term 3, with entries of terms 1, 2, 2, all committed.
host committed_follower() {
  auto h = follower_with(disk_with({1, 2, 3}, {1, 2, 2}, 3));
  h.receive(2, 3, append_of(3, 2, 3));
  h.outbox.clear();
  return h;
}

install_snapshot snapshot_at(std::uint64_t index, std::uint64_t t,
                             configuration peers = make_configuration(ids({1, 2, 3}))) {
  return {.point = {.index = log_index{index}, .term = term{t}, .peers = std::move(peers)},
          .source = {}};
}

void check_stopped(host& h, conflict_kind kind, std::uint64_t peer, const disk& before) {
  REQUIRE(h->conflict());
  CHECK(h->conflict()->kind == kind);
  CHECK(h->conflict()->peer == node_id{peer});
  CHECK(h->status().differs_at == h->conflict()->index);
  h.receive(3, 9, append_of(0, 0, 0, {make_entry(1, 9)}));
  h->tick(100);
  h->campaign();
  h.run();
  CHECK(h.outbox.empty());
  CHECK(h->soft().role == role::follower);
  CHECK(h.durable.log == before.log);
  CHECK(h.durable.snapshot == before.snapshot);
}

/// Draws messages whose numbers are near the receiver's own, or extreme.
class message_source {
 public:
  explicit message_source(std::uint64_t seed) : random_(seed, node_id{9}) {}

  std::uint32_t below(std::uint32_t limit) { return random_.below(limit); }

  message draw(const core_status& to) {
    // Most messages come from a plausible leader, or the replica would stop within a few steps.
    const term t{near(to.hard.term.value())};
    const node_id from{below(30) == 0 ? below(6) : 2 + (t.value() % 2)};
    const bool leads = to.soft.role == role::leader;
    return {.from = leads ? node_id{2 + below(3)} : from,
            .to = to.self,
            .term = below(2) == 0 ? to.hard.term : t,
            .body = body(to)};
  }

 private:
  bool flag() { return below(2) == 0; }

  std::uint64_t near(std::uint64_t n) {
    switch (below(200)) {
      case 0:
        return UINT64_MAX - below(2);
      case 1:
        return 0;
      case 2:
        return n + 1000;
      default:
        return flag() ? n : n + below(4) - std::min<std::uint64_t>(n, 2);
    }
  }

  std::vector<node_id> some_ids() {
    std::vector<node_id> found;
    for (std::uint64_t id = 1; id <= 4; ++id) {
      if (flag()) found.emplace_back(below(40) == 0 ? below(5) : id);
    }
    return found;
  }

  configuration peers() {
    const auto rarely = [this] { return below(3) == 0 ? some_ids() : std::vector<node_id>{}; };
    return {some_ids(), rarely(), rarely(), rarely(), flag()};
  }

  append_request append(log_index index, term t, const core_status& to) {
    append_request r{index, t, log_index{near(to.last.value())}, {}};
    for (auto count = below(4); count > 0; --count) {
      index = next(index);
      t = below(3) == 0 ? term{near(to.hard.term.value())} : t;
      r.entries.push_back(below(4) == 0
                              ? make_configuration_entry(index.value(), t.value(), peers())
                              : make_entry(index.value(), t.value()));
    }
    return r;
  }

  message_body body(const core_status& to) {
    const log_index index{near((flag() ? to.last : to.commit).value())};
    const term t{near(to.hard.term.value())};
    switch (below(20)) {
      case 0:
        return vote_request{flag(), flag(), index, t};
      case 1:
        return heartbeat_request{index, read_round{near(1)}, flag()};
      case 2:
        return heartbeat_response{read_round{near(1)}, flag()};
      case 3:
        return install_snapshot{{index, t, peers()}, {}};
      case 4:
        return timeout_now{};
      case 5:
        return read_index_request{read_id{near(1)}};
      case 6:
        return read_index_response{read_id{near(1)}, index};
      case 7:
        return flag() ? message_body{commit_request{}} : commit_response{index, t};
      case 8:
        return flag() ? message_body{log_end_request{}} : log_end_response{index, t};
      case 9:
      case 10:
      case 11:
        return vote_response{flag(), below(5) != 0};
      case 12:
      case 13:
      case 14:
      case 15:
        return append_response{flag(), index, log_index{near(index.value())},
                               log_index{near(to.commit.value())}, t};
      default:
        return append(index, t, to);
    }
  }

  chance random_;
};

/// What a host does between messages.
void act_as_host(host& h, message_source& source) {
  const std::vector<bytes> command{text("x")};
  switch (source.below(24)) {
    case 0:
      h->tick(source.below(15));
      break;
    case 1:
      std::ignore = h->propose(command);
      break;
    case 2:
      std::ignore = h->read(read_id{1});
      break;
    case 3:
      h.run();
      h.compact(h->compactable(false));
      break;
    case 4:
      h->snapshot_finished(node_id{2 + source.below(3)}, source.below(2) == 0);
      break;
    case 5:
      if (h->conflict() || source.below(8) == 0) {
        h.crash();
        h.start();
      }
      break;
    default:
      if (source.below(2) == 0) h.take_one();
      if (source.below(2) == 0) h.write_one();
  }
}

}  // namespace

TEST_CASE("a leader stops when another node leads its term") {
  const auto body = GENERATE(message_body{append_of(0, 0, 0)}, message_body{heartbeat_request{}},
                             message_body{snapshot_at(9, 1)});
  auto h = leader_with(disk_with({1, 2, 3}, {1}, 1));
  const auto before = h.durable;
  h.receive(2, h->soft().term.value(), body);
  check_stopped(h, conflict_kind::two_leaders, 2, before);
}

TEST_CASE("a follower stops when a second node leads its term") {
  auto h = committed_follower();
  const auto before = h.durable;
  h.receive(3, 3, append_of(3, 2, 4, {make_entry(4, 3)}));
  check_stopped(h, conflict_kind::two_leaders, 3, before);
}

TEST_CASE("a follower stops when the leader's log contradicts a committed entry") {
  auto h = committed_follower();
  const auto before = h.durable;
  h.receive(2, 3, append_of(1, 1, 1, {make_entry(2, 3)}));
  check_stopped(h, conflict_kind::entries_differ, 2, before);
}

TEST_CASE("a follower stops when a snapshot contradicts a committed entry") {
  const auto snapshot = GENERATE(snapshot_at(2, 1), snapshot_at(3, 3), snapshot_at(9, 1));
  auto h = committed_follower();
  const auto before = h.durable;
  h.receive(2, 3, snapshot);
  check_stopped(h, conflict_kind::snapshot_differs, 2, before);
}

TEST_CASE("a message that no correct replica sends changes nothing") {
  configuration unsorted;
  unsorted.voters = ids({2, 1});
  const auto with = [](const configuration& peers) {
    return append_of(3, 2, 3, {make_configuration_entry(4, 4, peers)});
  };
  const std::vector<std::pair<std::uint64_t, message_body>> invalid{
      {UINT64_MAX, heartbeat_request{}},
      {4, snapshot_at(9, 5)},
      {4, snapshot_at(UINT64_MAX, 4)},
      {4, snapshot_at(9, 4, {})},
      {4, with({})},
      {4, with(unsorted)},
      {4, append_of(0, 1, 0)}};
  for (const auto& [t, body] : invalid) {
    auto h = committed_follower();
    h.receive(3, t, body);
    CHECK(h.outbox.empty());
    CHECK(h.durable.hard.term == term{3});
    CHECK(h.durable.last() == log_index{3});
  }
}

TEST_CASE("arbitrary messages neither abort a replica nor make its storage unreadable") {
  std::uint64_t led = 0;
  std::uint64_t stopped = 0;
  std::uint64_t committed = 0;
  for (std::uint64_t seed = 1; seed <= 1500; ++seed) {
    message_source source(seed);
    const auto tune = [&](core_options& o) {
      o.seed = seed;
      o.pre_vote = seed % 2 == 1 && source.below(2) == 0;
      o.asks_what_is_committed = seed % 4 == 1;
      o.origin = static_cast<log_origin>(source.below(3));
      o.reads = source.below(2) == 0 ? read_policy::lease : read_policy::quorum;
      o.quiesce_after_ticks = source.below(3);
      o.cached_bytes_max = source.below(200);
    };
    const auto held = disk_with({1, 2, 3}, {1, 1, 2}, 2);
    auto h = seed % 2 == 0 ? leader_with(held, tune) : follower_with(held, tune);
    for (int step = 0; step < 300; ++step) {
      const auto before = h->commit();
      h->step(source.draw(h->status()));
      led += h->soft().role == role::leader ? 1 : 0;
      stopped += h->conflict() ? 1 : 0;
      committed += h->commit() > before ? 1 : 0;
      act_as_host(h, source);
    }
    h.run();
    h.crash();
    h.start();
  }
  // The messages reached the states that matter.
  CHECK(led > 1000);
  CHECK(stopped > 1000);
  CHECK(committed > 1000);
}

}  // namespace troupe::raft::testing
