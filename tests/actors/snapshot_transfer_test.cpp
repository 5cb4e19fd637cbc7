// Snapshot transfers: the receiver keeps the files that a replica still needs, and the sender waits
// while the receiver verifies them.
#include <spdlog/sinks/ostream_sink.h>
#include <spdlog/spdlog.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "actor_fixture.hpp"
#include "actors/snapshots/snapshot_intake.hpp"
#include "actors/snapshots/snapshot_sender.hpp"
#include "actors/snapshots/snapshotter.hpp"
#include "codec/raft_codec.hpp"
#include "codec/snapshot_codec.hpp"
#include "persistence/snapshot.hpp"
#include "tests/persistence/scratch_directory.hpp"

namespace snapshot_transfer_test {

using namespace troupe;
using namespace troupe::testing;
using codec::snapshot_step;

namespace {

constexpr raft::group_id group{7};
constexpr raft::node_id here{1};
constexpr raft::node_id there{2};
const std::string content(1'000, 'x');

/// One file of 1,000 bytes.
struct small_snapshot {
  small_snapshot() {
    std::filesystem::create_directories(path);
    std::ofstream(path + "/1.sst") << content;
    manifest.group = group;
    manifest.point = {raft::log_index{9}, raft::term{3}, raft::make_configuration({here, there})};
    manifest.files = {{"1.sst", content.size(), *persistence::checksum_of_file(path + "/1.sst")}};
    std::ofstream(persistence::manifest_path(path)) << persistence::encode_manifest(manifest);
  }
  [[nodiscard]] raft::message announcement() const {
    return {here, there, raft::term{3}, raft::install_snapshot{manifest.point, {}}};
  }

  persistence::scratch_directory directory;
  std::string path = directory.path() + "/exported";
  persistence::snapshot_manifest manifest;
};

struct intake_rig : small_snapshot {
  intake_rig()
      : intake(t.keep(actors::spawn_snapshot_intake(
            *t.system, {directory.path() + "/incoming", [this](raft::group_id, raft::message m) {
                          delivered.push_back(std::move(m));
                        }}))) {}

  void take(std::uint64_t transfer, snapshot_step step, std::string data) {
    codec::snapshot_part part{step, transfer, {}, 0, raft::bytes(std::move(data))};
    if (step == snapshot_step::chunk) part.file = "1.sst";
    actors::send(intake, actors::received_part{group, std::move(part), make_promise(heard)});
    t.run();
  }
  void begin(std::uint64_t transfer) {
    take(transfer, snapshot_step::begin, persistence::encode_manifest(manifest));
  }
  void receive(std::uint64_t transfer) {
    begin(transfer);
    take(transfer, snapshot_step::chunk, content);
    std::string message;
    codec::append_message(group, announcement(), message);
    take(transfer, snapshot_step::finish, message);
  }
  /// The directory of the snapshot delivered last.
  [[nodiscard]] std::string newest() const {
    return std::string(std::get<raft::install_snapshot>(delivered.back().body).source.view());
  }

  test_system t;
  std::vector<raft::message> delivered;
  std::shared_ptr<answers> heard = std::make_shared<answers>();
  actors::snapshot_intake_actor intake;
};

struct sender_rig : small_snapshot {
  sender_rig() {
    links->put(there, spawn_link(t, link));
    actors::snapshot_sender_options o;
    o.group = group;
    o.group_name = "orders";
    o.announcement = announcement();
    o.snapshot = std::make_shared<const actors::exported_snapshot>(path, manifest);
    o.links = links;
    o.member = spawn_member(t, member);
    o.transfer = 1;
    o.part_timeout = 10s;
    sender = t.keep(actors::spawn_snapshot_sender(*t.system, std::move(o)));
    t.run();
  }
  ~sender_rig() { links->clear(); }

  /// The chunk that was sent last.
  [[nodiscard]] const actors::forward_request& last() const { return link->requests.back(); }
  void answer() {
    last().done->answer(response{});
    t.run();
  }

  test_system t;
  std::shared_ptr<actors::peer_links> links = std::make_shared<actors::peer_links>();
  std::shared_ptr<told_link> link = std::make_shared<told_link>();
  std::shared_ptr<told_member> member = std::make_shared<told_member>();
  std::optional<actors::snapshot_sender_actor> sender;
};

/// What is logged while it exists. Create it after the test_system, which turns logging off.
struct captured_log {
  captured_log() {
    spdlog::set_default_logger(std::make_shared<spdlog::logger>(
        "captured", std::make_shared<spdlog::sinks::ostream_sink_mt>(written)));
    spdlog::default_logger()->set_level(spdlog::level::info);
  }
  ~captured_log() { spdlog::set_default_logger(before); }

  std::ostringstream written;
  std::shared_ptr<spdlog::logger> before = spdlog::default_logger();
};

}  // namespace

TEST_CASE("a snapshot that a replica is installing survives the next transfer") {
  intake_rig r;
  r.receive(1);
  REQUIRE(r.delivered.size() == 1);
  const auto first = r.newest();
  CHECK(persistence::snapshot_reader::open(first)->verify().ok());
  // The last reply was late, so the leader sends everything again.
  r.begin(2);
  CHECK(persistence::snapshot_reader::open(first)->verify().ok());
  r.receive(2);
  CHECK(r.newest() != first);
  CHECK(std::filesystem::exists(first));
  // The replica needs neither: the next transfer deletes the files.
  const auto second = r.newest();
  r.delivered.clear();
  r.begin(3);
  CHECK_FALSE(std::filesystem::exists(first));
  CHECK_FALSE(std::filesystem::exists(second));
  CHECK(*r.heard == answers(8, ""));
}

TEST_CASE("a snapshot that its replica does not need is deleted even if no other follows") {
  intake_rig r;
  r.receive(1);
  const auto files = r.newest();
  r.t.pass(1h);
  CHECK(persistence::snapshot_reader::open(files)->verify().ok());
  r.delivered.clear();
  r.t.pass(1s);
  CHECK_FALSE(std::filesystem::exists(files));
  CHECK(r.t.timers() == 0);
}

TEST_CASE("a partial snapshot is deleted ten minutes after its last chunk") {
  intake_rig r;
  const auto incoming = r.directory.path() + "/incoming";
  r.begin(1);
  r.t.pass(599s);
  r.take(1, snapshot_step::chunk, content.substr(0, 500));
  r.t.pass(599s);
  CHECK(*r.heard == answers(2, ""));
  CHECK_FALSE(std::filesystem::is_empty(incoming));
  r.t.pass(1s);
  CHECK(std::filesystem::is_empty(incoming));
  CHECK(r.t.timers() == 0);
}

TEST_CASE("each chunk has its own timeout, and the reply to the last one ends the transfer") {
  sender_rig r;
  CHECK(r.last().deadline - r.t.now() == 10s);
  r.answer();
  CHECK(r.last().deadline - r.t.now() == 10s);
  r.answer();
  CHECK(r.last().deadline - r.t.now() == 10s);
  CHECK(r.last().request.timeout_ms == 10'000);
  CHECK(r.member->sent.empty());
  r.answer();
  REQUIRE(r.member->sent.size() == 1);
  CHECK(r.member->sent[0].ok);
}

TEST_CASE("a snapshot may have arrived if its last reply is lost, but not if an earlier one is") {
  const std::size_t answered = GENERATE(0, 1, 2);
  const auto lost = GENERATE(error_code::read_timed_out, error_code::storage_failed);
  sender_rig r;
  for (std::size_t i = 0; i < answered; ++i) r.answer();
  r.last().done->fail(lost, "told to");
  r.t.run();
  REQUIRE(r.member->sent.size() == 1);
  CHECK(r.member->sent[0].ok == (answered == 2 && lost == error_code::read_timed_out));
}

TEST_CASE("a snapshot that fails to install or export logs the reason once, not at every retry") {
  const persistence::scratch_directory directory;
  test_system t;
  const captured_log log;
  actors::snapshotter_options options;
  options.states = *persistence::state_store::open({directory.path() + "/state"});
  options.name_of = [](raft::group_id) { return "unopened"; };
  const auto snapshotter = t.keep(actors::spawn_snapshotter(*t.system, std::move(options)));
  const auto member = spawn_member(t, std::make_shared<told_member>());
  for (const auto* attempt : {"/7-1", "/7-2", "/7-3"}) {
    const small_snapshot sent;
    const auto received = directory.path() + attempt;
    std::filesystem::rename(sent.path, received);
    actors::send(snapshotter, actors::install_job{group, sent.manifest.point,
                                                  raft::bytes(std::string(received)), member});
    actors::send(snapshotter, actors::export_job{group, member});
    t.run();
  }
  const auto text = log.written.str();
  CHECK_THAT(text, Catch::Contains("installing a snapshot of group unopened failed: " +
                                   directory.path() + "/7-1 is not a snapshot of group 7"));
  CHECK_THAT(text,
             Catch::Contains("exporting a snapshot of group unopened failed: group 7 is not"));
  CHECK(std::count(text.begin(), text.end(), '\n') == 2);
}

TEST_CASE("senders that share a pace keep to one rate together") {
  actors::byte_pace pace;
  const auto now = actors::clock::now();
  CHECK(pace.sent(1'000, 1'000, now) == now + 1s);
  CHECK(pace.sent(500, 1'000, now) == now + 1500ms);
  CHECK(pace.sent(500, 1'000, now + 1min) == now + 1min + 500ms);
}

TEST_CASE("an export beyond the limit waits until an earlier one has been deleted") {
  const persistence::scratch_directory directory;
  test_system t;
  actors::snapshotter_options options;
  options.states = *persistence::state_store::open({directory.path() + "/state"});
  options.directory = directory.path() + "/outgoing";
  options.exports_max = 2;
  std::vector<actors::exported> held;
  const auto member = caf::actor_cast<actors::member_actor>(t.keep(
      t.system->spawn([&held](caf::typed_actor<caf::reacts_to<actors::exported>>::pointer)
                          -> caf::typed_actor<caf::reacts_to<actors::exported>>::behavior_type {
        return {[&held](actors::exported& e) { held.push_back(std::move(e)); }};
      })));
  const auto snapshotter = t.keep(actors::spawn_snapshotter(*t.system, options));
  for (std::uint64_t id = 1; id <= 3; ++id) {
    const auto state =
        *options.states->open_group(raft::group_id{id}, raft::make_configuration({here}));
    REQUIRE(state->begin()->commit({raft::log_index{1}, raft::term{1}, {}}).ok());
    actors::send(snapshotter, actors::export_job{raft::group_id{id}, member});
  }
  t.run();
  REQUIRE(held.size() == 2);
  REQUIRE(held[0].snapshot);
  held[0] = {};
  t.run();
  REQUIRE(held.size() == 3);
  CHECK(held[2].snapshot->manifest.group == raft::group_id{3});
  held.clear();
  t.run();
}

TEST_CASE("a snapshot that fails to send logs the group, the follower and the reason") {
  sender_rig r;
  const captured_log log;
  r.last().done->fail(error_code::storage_failed, "its disk is full");
  r.t.run();
  CHECK_THAT(log.written.str(), Catch::Contains("group orders to node 2 failed: its disk is full"));
}

}  // namespace snapshot_transfer_test
