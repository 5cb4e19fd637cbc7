// A replica with a full disk rejects commands, but otherwise keeps working.
#include "cluster/health/report.hpp"
#include "tests/groups/group_fixture.hpp"
#include "node/disk_keeper.hpp"

namespace full_disk_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

constexpr std::uint64_t mib = 1U << 20U;
constexpr std::uint64_t disk = 100'000 * mib;

/// The command "delete" frees space.
struct deleting_gate : groups::request_gate {
  [[nodiscard]] bool frees_space(std::string_view c) const override { return c == "delete"; }

  screened screen_command(raft::bytes command, const std::string&) override { return command; }
  screened screen_query(raft::bytes request, const std::string&) override { return request; }
  bool hold_query(const raft::bytes&, const query_options&, completion&) override { return false; }
  error stamp(std::vector<raft::bytes>&) override { return {}; }
  void agreed(const codec::agreement&) override {}
  void configured(const raft::configuration&) override {}
  [[nodiscard]] bool is_unused() const override { return false; }
  [[nodiscard]] std::string not_ready() const override { return {}; }
  void drain() override {}
  void stop() override {}
};

struct tight_group : scripted_group {
  void leave(std::uint64_t free_mib) { node.room->note({free_mib * mib, disk}, t.now()); }
  /// The number of entries that node 1 has written to its log so far.
  std::size_t entries_written() {
    std::size_t count = 0;
    for (const auto& job : writer->jobs) count += job.write->entries.size();
    return count;
  }
  bool has_asked_others_to_lead() {
    for (const auto& [id, link] : links) {
      for (const auto& out : link->plain) {
        for (const auto& m : out.messages) {
          if (std::holds_alternative<raft::timeout_now>(m.body)) return true;
        }
      }
    }
    return false;
  }
};

}  // namespace

TEST_CASE("a leader with a full disk rejects commands with disk_full and offers leadership") {
  tight_group g;
  g.start();
  const auto term = g.lead();
  g.acknowledge(term, 1);
  g.from(3, term, raft::append_response{true, raft::log_index{1}, {}, {}, {}});
  g.t.run();
  g.leave(1000);  // a warning: nothing changes yet
  g.propose("a");
  g.t.run();
  CHECK(g.written() == std::vector<std::string>{"a t" + to_string(term)});
  CHECK_FALSE(g.has_asked_others_to_lead());
  g.sync();
  g.acknowledge(term, 2);
  g.leave(200);
  g.propose("b");
  g.t.run();
  CHECK(g.written().empty());
  CHECK(g.heard->back() == "b disk_full");
  g.t.pass(50ms);
  CHECK(g.has_asked_others_to_lead());
}

TEST_CASE("a leader that notices its full disk a minute late still offers leadership") {
  tight_group g;
  g.start();
  const auto term = g.lead();
  g.acknowledge(term, 1);
  g.from(3, term, raft::append_response{true, raft::log_index{1}, {}, {}, {}});
  g.t.run();
  g.node.room->note({0, disk}, g.t.now() - 1min);
  g.propose("a");
  g.t.pass(50ms);
  CHECK(g.has_asked_others_to_lead());
}

TEST_CASE("a follower accepts commands until the reserve is spent, then only control entries") {
  tight_group g;
  g.start();
  const raft::term term{5};
  const auto offer = [&](std::uint64_t index, raft::entry_type type) {
    auto entry = std::make_shared<raft::entry>(*make_entry(5, index, ""));
    entry->type = type;
    raft::append_request a;
    a.previous_index = raft::log_index{index - 1};
    a.previous_term = index > 1 ? term : raft::term{};
    a.entries.push_back(std::move(entry));
    g.from(2, term, a);
    g.t.run();
    return g.entries_written();
  };
  g.leave(200);
  CHECK(offer(1, raft::entry_type::data) == 1);
  g.leave(100);
  CHECK(offer(2, raft::entry_type::data) == 1);
  CHECK(offer(2, raft::entry_type::no_op) == 2);
  g.leave(300);
  CHECK(offer(3, raft::entry_type::data) == 3);
}

TEST_CASE("a follower whose reserve is spent accepts deletions for as long as it can write") {
  tight_group g;
  g.start(std::make_shared<deleting_gate>());
  const auto offer = [&](const char* command) {
    raft::append_request a;
    a.entries.push_back(make_entry(5, 1, command));
    g.from(2, raft::term{5}, a);
    g.t.run();
    return g.entries_written();
  };
  g.leave(0);
  CHECK(offer("delete") == 0);
  g.leave(100);
  CHECK(offer("put") == 0);
  CHECK(offer("delete") == 1);
}

TEST_CASE("a node is faulty once a write has hung for long, wherever it hangs") {
  actors::disk_room room;
  const auto began = actors::clock::now();
  const auto log_write = std::make_shared<actors::write_watch>();
  room.log_write.set(log_write);
  for (auto* watch : {log_write.get(), &room.state_write, &room.probe}) {
    watch->begin(began);
    CHECK(groups::disk_fault(room, began + 2s).empty());
    CHECK(groups::disk_fault(room, began + 21s) == health::disk_failing_reason);
    watch->end();
  }
  CHECK(groups::disk_fault(room, began + 21s).empty());
  room.note({disk, disk}, began, actors::disk_room::blocked::state);
  CHECK(groups::disk_fault(room, began) == health::disk_full_reason);
}

}  // namespace full_disk_test
