// A replica with a full disk rejects commands, but otherwise keeps working.
#include "group_fixture.hpp"

namespace full_disk_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

constexpr std::uint64_t mib = 1U << 20U;
constexpr std::uint64_t disk = 100'000 * mib;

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

}  // namespace full_disk_test
