// Leaders take their groups to the desired placement, also when nodes fail meanwhile.
#include <fcntl.h>
#include <sys/statvfs.h>

#include <atomic>
#include <condition_variable>
#include <mutex>

#include "backup/rescue.hpp"
#include "placed_cluster.hpp"
#include "troupe/session.hpp"

namespace moves_test {
namespace {

/// The disk of this node has no space left; 0: all have.
std::atomic<std::uint64_t> full_node{0};

}  // namespace
}  // namespace moves_test

/// Replaces the C library's function in this program. A data directory is named after its node.
extern "C" int statvfs(const char* path, struct statvfs* found) noexcept {
  const int file = ::open(path, O_PATH | O_CLOEXEC);
  if (file < 0) return -1;
  const int outcome = ::fstatvfs(file, found);
  ::close(file);
  const auto full = moves_test::full_node.load();
  if (full != 0 && std::string_view(path).ends_with("/" + std::to_string(full))) {
    found->f_bavail = 0;
  }
  return outcome;
}

namespace moves_test {

using namespace troupe;
using namespace troupe::testing;
using namespace std::chrono_literals;
using raft::node_id;

namespace {

const std::string shard = placed_cluster::app;
const std::string directory_name(codec::directory_group_name);
constexpr auto ids = placed_cluster::ids;

/// Holds one node's replica at the moment when it has applied a number of configuration entries.
class breakpoint {
 public:
  void set(node_id node, int entries) {
    const std::lock_guard lock(guard_);
    node_ = node;
    entries_left_ = entries;
  }
  void reach(node_id node) {
    std::unique_lock lock(guard_);
    if (node != node_ || --entries_left_ != 0) return;
    is_held_ = true;
    released_.wait_for(lock, patience, [this] { return !is_held_; });
  }
  bool is_held() {
    const std::lock_guard lock(guard_);
    return is_held_;
  }
  void release() {
    const std::lock_guard lock(guard_);
    node_ = {};
    is_held_ = false;
    released_.notify_all();
  }

 private:
  std::mutex guard_;
  std::condition_variable released_;
  node_id node_;
  int entries_left_ = 0;
  bool is_held_ = false;
};

class breaking_gate : public groups::request_gate {
 public:
  breaking_gate(node_id node, std::shared_ptr<breakpoint> at) : node_(node), at_(std::move(at)) {}

  void configured(const raft::configuration&) override { at_->reach(node_); }

  screened screen_command(raft::bytes command, const std::string&) override { return command; }
  screened screen_query(raft::bytes request, const std::string&) override { return request; }
  bool hold_query(const raft::bytes&, const query_options&, completion&) override { return false; }
  error stamp(std::vector<raft::bytes>&) override { return {}; }
  [[nodiscard]] bool allows_sessions() const override { return true; }
  void agreed(const codec::agreement&) override {}
  [[nodiscard]] bool is_unused() const override { return false; }
  [[nodiscard]] std::string not_ready() const override { return {}; }
  void drain() override {}
  void stop() override {}

 private:
  node_id node_;
  std::shared_ptr<breakpoint> at_;
};

/// In a session, because the test may just have stopped the leader.
void add_one(node& via, const std::string& name = shard) {
  std::optional<session> opened;
  REQUIRE(eventually([&] {
    if (auto fresh = session::open(via.group(name)).get()) opened = *std::move(fresh);
    return opened.has_value();
  }));
  const auto added = opened->propose("1", {.timeout = patience, .expected_term = {}}).get();
  INFO(text_of(added));
  REQUIRE(added);
}

std::string sum_of(node& via, const std::string& name = shard) {
  return text_of(via.group(name).query("sum", {.timeout = patience}).get());
}

void compact(node& n, const std::string& name = shard) {
  const auto done = std::make_shared<std::promise<error>>();
  n.snapshot(name, [done](const error& e) { done->set_value(e); });
  REQUIRE(done->get_future().get().code == error_code::ok);
}

}  // namespace

TEST_CASE("a move converges without an extra replica, whichever node dies at whichever step") {
  const auto at = std::make_shared<breakpoint>();
  placed_cluster c(
      {.tune = [](node_options& o) { o.threads = 3; },
       .make_gate = [at](node_id id) { return std::make_shared<breaking_gate>(id, at); }});
  const node_id leader{1};
  const node_id planner{2};
  node_id source{3};
  node_id target{4};
  int writes = 0;
  for (const std::string role : {"leader", "target", "planner"}) {
    // The entries add the learner, begin the joint phase and end it.
    for (int entries = 1; entries <= 3; ++entries) {
      INFO("the " << role << " dies after " << entries << " entries");
      const auto victim = role == "leader" ? leader : role == "target" ? target : planner;
      const auto voters = ids({1, 2, target.value()});
      c.let_lead(directory_name, planner);
      c.let_lead(shard, leader);
      add_one(c.at(1));
      at->set(leader, entries);
      c.move(shard, voters);
      REQUIRE(eventually([&] { return at->is_held(); }));
      if (victim == leader) {
        // A node cannot stop while one of its threads is held.
        actors::kill(*c.at(1).inside().groups->find(shard)->actor());
        at->release();
      }
      c.stop(victim);
      at->release();
      if (victim != target) c.await_converged(shard);
      c.restart(victim);
      c.await_placement(shard, voters);
      CHECK(sum_of(*c.nodes().at(source)) == std::to_string(++writes));
      CHECK(c.status_on(target, shard).problems.empty());
      std::swap(source, target);
    }
  }
}

TEST_CASE("a target that is down or has a full disk never votes, and its move can be cancelled") {
  placed_cluster c({});
  const node_id target{4};
  c.let_lead(directory_name, node_id{1});
  c.let_lead(shard, node_id{1});
  add_one(c.at(1));
  const bool is_down = GENERATE(false, true);
  if (is_down) {
    c.stop(target);
  } else {
    full_node = target.value();
    REQUIRE(eventually([&] { return c.at(4).inside().room->is_spent(); }));
  }
  c.move(shard, ids({1, 2, 4}));
  const auto waiting = raft::make_configuration(ids({1, 2, 3}), {target});
  REQUIRE(eventually([&] { return c.status_on(node_id{1}, shard).core.peers == waiting; }));
  for (int i = 0; i < 20; ++i) add_one(c.at(1));
  CHECK(c.status_on(node_id{1}, shard).core.peers == waiting);

  const auto moving = c.record(shard);
  c.propose(placement::cancel_move{moving.id, moving.generation});
  c.await_converged(shard);
  full_node = 0;
  if (is_down) c.restart(target);
  c.await_placement(shard, ids({1, 2, 3}));
  CHECK(sum_of(c.at(4)) == "21");
}

TEST_CASE("no write fails or is lost while a shard's leader is moved away") {
  // An election on a loaded machine would leave outcomes unknown too.
  placed_cluster c({.nodes = 6, .tune = [](node_options& o) { o.election_timeout = 3s; }});
  // The first move keeps two voters; in the second there is nobody to hand over to beforehand.
  for (const auto& [leader, voters] :
       {std::pair(node_id{3}, ids({1, 2, 4})), std::pair(node_id{1}, ids({3, 5, 6}))}) {
    c.let_lead(shard, leader);
    const auto before = std::stoi(sum_of(c.at(1)));
    std::atomic<int> written{0};
    std::vector<std::string> failures(c.nodes().size());
    std::vector<std::jthread> writers;
    for (auto& [id, n] : c.nodes()) {
      writers.emplace_back([&written, &failure = failures[id.value() - 1],
                            group = n->group(shard)](const std::stop_token& stop) {
        while (!stop.stop_requested() && failure.empty()) {
          const auto added = group.propose("1", {.timeout = patience, .expected_term = {}}).get();
          if (added) ++written;
          if (!added) failure = text_of(added) + ": " + added.error().message;
        }
      });
    }
    REQUIRE(eventually([&] { return written > 20; }));
    c.move(shard, voters);
    c.await_placement(shard, voters);
    writers.clear();
    CHECK(failures == std::vector<std::string>(failures.size()));
    CHECK(sum_of(c.at(2)) == std::to_string(before + written));
  }
}

TEST_CASE("a drained node gives up its shards and its votes, and is still a member") {
  placed_cluster c({.shards = 4});
  const node_id drained{1};
  for (const auto& name : c.shards()) {
    c.let_lead(name, drained);
    add_one(c.at(1), name);
  }
  c.let_lead(directory_name, drained);
  c.command(placement::set_draining{drained});
  c.command(placement::set_paused{false});
  for (const auto& name : c.shards()) {
    c.await_placement(name, ids({2, 3, 4}));
    CHECK(sum_of(c.at(1), name) == "1");
  }
  const auto everywhere = raft::make_configuration(ids({2, 3, 4}), {drained});
  for (const auto& name : {directory_name, std::string("counter")}) {
    CHECK(eventually([&] { return c.status_on(drained, name).core.peers == everywhere; }));
  }
  CHECK(eventually([&] { return cluster::reasons_of(c.at(1)).empty(); }));
  CHECK(c.at(2).inside().facts->nodes->contains(drained));
}

TEST_CASE("shards keep serving and electing without a quorum of the directory") {
  placed_cluster c({.nodes = 5});
  const auto id = c.record(directory_name).id;
  c.move(directory_name, ids({1, 4, 5}));
  REQUIRE(eventually([&] { return c.directory().groups.at(id).is_converged; }));
  c.let_lead(shard, node_id{1});
  add_one(c.at(2));
  c.stop(node_id{5});
  c.stop(node_id{1});
  add_one(c.at(4));  // it has no replica
  c.stop(node_id{3});
  c.restart(node_id{3});
  add_one(c.at(3));
  CHECK(sum_of(c.at(4)) == "3");
}

TEST_CASE("a shard moves by snapshot, also to a node that has deleted an earlier replica") {
  placed_cluster c({});
  int writes = 0;
  for (const auto& voters : {ids({1, 2, 4}), ids({1, 2, 3})}) {
    c.let_lead(shard, node_id{1});
    add_one(c.at(1));
    const auto written = c.status_on(node_id{1}, shard).core.last;
    REQUIRE(eventually([&] {
      compact(c.at(1));
      return c.status_on(node_id{1}, shard).core.first > written;
    }));
    c.move(shard, voters);
    c.await_placement(shard, voters);
    c.let_lead(shard, voters.back());
    CHECK(sum_of(c.at(voters.back().value())) == std::to_string(++writes));
  }
}

TEST_CASE("a survivor that has missed a move is rescued without the node that the shard has left") {
  placed_cluster c({.nodes = 5});
  const node_id survivor{1};
  c.let_lead(shard, survivor);
  add_one(c.at(1));
  c.stop(survivor);
  c.move(shard, ids({1, 2, 4}));
  c.await_placement(shard, ids({1, 2, 4}));
  c.stop(node_id{2});
  c.stop(node_id{4});
  c.restart(survivor);
  REQUIRE(c.record(shard).desired.voters == ids({1, 2, 4}));
  REQUIRE(eventually([&] { return c.at(1).inside().facts->nodes->is_connected(node_id{3}); }));

  const auto ask = [&](std::string plan) {
    const auto done = std::make_shared<std::promise<rescue_result>>();
    rescue(c.at(1), shard, std::move(plan), [done](auto r) { done->set_value(std::move(r)); });
    return done->get_future().get();
  };
  REQUIRE(eventually([&] { return ask({}).has_value(); }));
  const auto view = *ask({});
  REQUIRE(view.quorum == quorum_state::lost);
  CHECK(view.reached == ids({1}));
  CHECK(view.lost == ids({2}));  // node 3 stays in the cluster
  REQUIRE(ask(view.plan));
  c.let_lead(shard, survivor);
  CHECK(sum_of(c.at(1)) == "1");
}

TEST_CASE("a node that flaps causes no repair, and one that stays away is replaced") {
  placed_cluster c({.repair_after_ms = 3'600'000});
  const node_id flapping{3};
  c.command(placement::set_paused{false});
  const auto before = c.record(shard).generation;
  const auto is_down = [&] { return c.directory().nodes.at(flapping).is_down(); };
  c.stop(flapping);
  REQUIRE(eventually(is_down));
  const auto first = *c.directory().nodes.at(flapping).down_since_ms;
  c.restart(flapping);
  REQUIRE(eventually([&] { return !is_down(); }));
  c.stop(flapping);
  REQUIRE(eventually(is_down));
  CHECK(*c.directory().nodes.at(flapping).down_since_ms > first);
  CHECK(c.record(shard).generation == before);

  c.command(placement::enable_placement{3, 1});
  c.await_voters(shard, ids({1, 2, 4}));
  add_one(c.at(4));
  c.restart(flapping);
  c.await_placement(shard, ids({1, 2, 4}));
}

TEST_CASE("shards activate a new version only once every node of the app supports it") {
  placed_cluster c({});
  const auto active = [&] { return c.status_on(node_id{1}, shard).versions.active; };
  add_one(c.at(1));
  c.versions = {1, 2};
  for (const std::uint64_t id : {1, 2, 3}) {
    c.stop(node_id{id});
    c.restart(node_id{id});
    REQUIRE(eventually([&] { return c.directory().nodes.at(node_id{id}).supports(shard, 2); }));
  }
  // Node 4 holds no replica, but may be given one.
  c.move(shard, ids({1, 2, 4}));
  c.await_placement(shard, ids({1, 2, 4}));
  CHECK(active() == 1);
  c.stop(node_id{4});
  c.restart(node_id{4});
  REQUIRE(eventually([&] { return active() == 2; }));

  // A target that cannot apply the log's first commands gets the state instead.
  c.versions = {2, 2};
  c.stop(node_id{3});
  c.restart(node_id{3});
  c.move(shard, ids({1, 2, 3}));
  c.await_placement(shard, ids({1, 2, 3}));
  CHECK(eventually([&] { return cluster::same_content(c.at(1), c.at(3), shard); }));
}

TEST_CASE("a new shard gets its level and its version while one of its voters is down") {
  placed_cluster c({});
  c.versions = {2, 2};
  for (const auto& [id, address] : c.members()) {
    c.add_app(id, "later");
    REQUIRE(eventually([&, id = id] { return c.directory().nodes.at(id).supports("later", 2); }));
  }
  c.stop(node_id{3});
  REQUIRE(eventually([&] {
    c.propose(placement::create_app{"later", 2, {{raft::group_id{77}, ids({1, 2, 3})}}});
    return c.directory().apps.contains("later");
  }));
  add_one(c.at(4), "later");
  const auto status = c.status_on(c.await_leader("later"), "later");
  CHECK(status.level >= codec::group_level::level_2);
  CHECK(status.versions.active == 2);
}

TEST_CASE("a node that stops hands its shards over to their other voters") {
  placed_cluster c({.shards = 2});
  for (const auto& name : c.shards()) c.let_lead(name, node_id{3});
  const auto leads = [&](const std::string& name) {
    return c.status_on(node_id{3}, name).core.soft.role == raft::role::leader;
  };
  c.at(3).hand_over_leadership(patience);
  CHECK(std::ranges::none_of(c.shards(), leads));
}

TEST_CASE("with placement enabled, a direct change of members is rejected") {
  placed_cluster c({});
  const auto done = std::make_shared<std::promise<result>>();
  c.at(1).inside().backend->change(shard,
                                   {.changes = {{raft::change_kind::remove, node_id{3}, {}}}},
                                   patience, [done](result r) { done->set_value(std::move(r)); });
  const auto answer = done->get_future().get();
  REQUIRE_FALSE(answer);
  CHECK(answer.error().code == error_code::refused);
  CHECK_THAT(answer.error().message, Catch::Contains("group move"));
}

}  // namespace moves_test
