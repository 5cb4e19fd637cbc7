// Snapshots on their way: who puts them together keeps what a member still needs, and who sends
// them waits as long as the other side takes to check them.
#include <filesystem>
#include <fstream>

#include "actor_fixture.hpp"
#include "actors/snapshots/snapshot_intake.hpp"
#include "actors/snapshots/snapshot_sender.hpp"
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
  /// Where the newest one that was delivered is.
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
    o.checked_bytes_per_second = 10;
    sender = t.keep(actors::spawn_snapshot_sender(*t.system, std::move(o)));
    t.run();
  }
  ~sender_rig() { links->clear(); }

  /// The part that was sent last.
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

}  // namespace

TEST_CASE("what a member installs from stays, whatever is sent next") {
  intake_rig r;
  r.receive(1);
  REQUIRE(r.delivered.size() == 1);
  const auto first = r.newest();
  CHECK(persistence::snapshot_reader::open(first)->verify().ok());
  // Its last answer was late, and the leader sends everything once more.
  r.begin(2);
  CHECK(persistence::snapshot_reader::open(first)->verify().ok());
  r.receive(2);
  CHECK(r.newest() != first);
  CHECK(std::filesystem::exists(first));
  // The member has no use for either: the files go with the next transfer.
  const auto second = r.newest();
  r.delivered.clear();
  r.begin(3);
  CHECK_FALSE(std::filesystem::exists(first));
  CHECK_FALSE(std::filesystem::exists(second));
  CHECK(*r.heard == answers(8, ""));
}

TEST_CASE("a snapshot that its member does not need is deleted although no other follows") {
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

TEST_CASE("half a snapshot is deleted ten minutes after its last part") {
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

TEST_CASE("the last part of a snapshot may take as long as checking all of it") {
  sender_rig r;
  CHECK(r.last().deadline - r.t.now() == 10s);
  r.answer();
  CHECK(r.last().deadline - r.t.now() == 10s);
  r.answer();
  // 1,000 bytes, of which 10 are checked a second.
  CHECK(r.last().deadline - r.t.now() == 110s);
  CHECK(r.last().request.timeout_ms == 110'000);
  CHECK(r.member->sent.empty());
  r.answer();
  REQUIRE(r.member->sent.size() == 1);
  CHECK(r.member->sent[0].ok);
}

TEST_CASE("a snapshot whose last answer is lost may be there, one that lost another is not") {
  const std::size_t answered = GENERATE(0, 1, 2);
  const auto lost = GENERATE(error_code::read_timed_out, error_code::storage_failed);
  sender_rig r;
  for (std::size_t i = 0; i < answered; ++i) r.answer();
  r.last().done->fail(lost, "told to");
  r.t.run();
  REQUIRE(r.member->sent.size() == 1);
  CHECK(r.member->sent[0].ok == (answered == 2 && lost == error_code::read_timed_out));
}

}  // namespace snapshot_transfer_test
