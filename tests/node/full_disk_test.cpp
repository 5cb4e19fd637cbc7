// A replica with a full disk rejects commands, but otherwise keeps working.
#include "cluster/health/report.hpp"
#include "codec/feature.hpp"
#include "codec/session_codec.hpp"
#include "codec/time_stamp.hpp"
#include "groups/processing/processor_host.hpp"
#include "node/disk_keeper.hpp"
#include "tests/groups/group_fixture.hpp"
#include "troupe/caf.hpp"

namespace full_disk_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

constexpr std::uint64_t mib = 1U << 20U;
constexpr std::uint64_t disk = 100'000 * mib;
const auto orders = codec::group_id_of("orders");

/// The command "delete" frees space, and asking about "throw" throws.
struct deleter : processor {
  reply apply(const command& entry, state_batch& batch) override {
    batch.put("last", entry.data.view());
    return reply::ok();
  }
  [[nodiscard]] reply query(std::string_view, const state_view&) const override { return {}; }
  [[nodiscard]] bool frees_space(std::string_view c) const override {
    if (c == "throw") throw std::runtime_error("a bug");
    return c == "delete";
  }
};

enum class hosting : std::uint8_t { plain, typed_actor, own_actor };

std::string in_session(std::uint64_t client, std::string_view text) {
  return codec::encode_session({.client = client, .sequence = 1}, text);
}

std::string stamped(codec::stamped_kind kind, std::string text = {}) {
  return std::string(codec::encode_stamped({kind, 1, raft::bytes(std::move(text))}).view());
}

struct tight_group : scripted_group {
  void start_deleter(hosting how = hosting::plain) {
    groups::group_spec spec{.name = "orders", .id = orders, .make_processor = {}};
    if (how == hosting::plain) {
      spec.make_processor = groups::host_maker(std::make_shared<deleter>(), nullptr);
    } else if (how == hosting::typed_actor) {
      using actor = troupe::processor_actor<>;
      const auto make = [](actor::pointer self, const troupe::replica& own) {
        return own.behavior(self, std::make_shared<deleter>());
      };
      spec.make_processor = [make](caf::actor_system& system, const auto& data) {
        return hosted_actor<actor>::spawn_in(
            system, [make, data](actor::pointer self) { return make(self, {data, nullptr}); });
      };
    } else {
      spec.make_processor = [this](caf::actor_system& system, const auto& data) {
        processor_protocol::set_frees_space(*data, [](auto c) { return deleter().frees_space(c); });
        return spawn_yes(system, applied);
      };
    }
    member = t.keep(groups::spawn_group(*t.system, node, std::move(spec)));
    actors::send(*member, actors::due{});
    t.run();
    actors::send(*member, actors::level_agreed{{codec::oldest_live_level, 0}});
    t.run();
  }
  /// Whether the leader appends the command. Otherwise it must have failed with disk_full.
  bool takes(const std::string& text, bool has_session = false) {
    const auto before = entries_written();
    auto batch = groups::newest_batch().add(
        {raft::bytes(text), std::nullopt, t.now() + 5s, promise("it"), has_session, t.now()});
    actors::send(*member, groups::request_batch{std::move(batch), {}});
    t.run();
    if (entries_written() == before) {
      REQUIRE(std::exchange(*heard, {}).back() == "it disk_full");
      return false;
    }
    sync();
    acknowledge(status().core.hard.term, status().core.last.value());
    return true;
  }
  /// Whether the follower stores the command.
  bool stores(const std::string& text, raft::entry_type type = raft::entry_type::data) {
    const auto before = entries_written();
    auto entry = std::make_shared<raft::entry>(*make_entry(5, before + 1, text));
    entry->type = type;
    raft::append_request a;
    a.previous_index = raft::log_index{before};
    a.previous_term = raft::term{before > 0 ? 5U : 0U};
    a.entries.push_back(std::move(entry));
    from(2, raft::term{5}, a);
    t.run();
    return entries_written() > before;
  }
  /// Whether the follower stores two commands in one message, of which `committed` are.
  bool stores_both(const std::string& first, const std::string& second, std::uint64_t committed) {
    const auto before = entries_written();
    raft::append_request a;
    a.previous_index = raft::log_index{before};
    a.previous_term = raft::term{before > 0 ? 5U : 0U};
    a.commit = raft::log_index{before + committed};
    a.entries = {make_entry(5, before + 1, first), make_entry(5, before + 2, second)};
    from(2, raft::term{5}, a);
    t.run();
    return entries_written() == before + 2;
  }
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

TEST_CASE(
    "a follower with a full disk accepts deletions and expiries for as long as it can write") {
  using codec::stamped_kind;
  using raft::entry_type;
  tight_group g;
  g.start_deleter(GENERATE(hosting::plain, hosting::typed_actor, hosting::own_actor));
  g.leave(0);
  CHECK_FALSE(g.stores("delete"));
  g.leave(100);
  for (const std::string text : {"put", "throw", "delete"}) {
    CAPTURE(text);
    const bool frees = text == "delete";
    CHECK(g.stores(text) == frees);
    CHECK(g.stores(in_session(7, text), entry_type::session) == frees);
    CHECK(g.stores(stamped(stamped_kind::command, text), entry_type::timed) == frees);
    CHECK(g.stores(stamped(stamped_kind::session_command, in_session(7, text)),
                   entry_type::timed) == frees);
  }
  CHECK(g.stores(stamped(stamped_kind::expiry), entry_type::timed));
  CHECK(g.stores(in_session(0, ""), entry_type::session));
  CHECK_FALSE(g.stores(in_session(0, "put"), entry_type::session));
  g.leave(50);  // an expiry may also write
  CHECK_FALSE(g.stores(stamped(stamped_kind::expiry), entry_type::timed));
  CHECK(g.stores("delete"));
  CHECK(g.fatal.empty());
}

TEST_CASE("a follower with a full disk stores the uncommitted commands around a deletion") {
  tight_group g;
  g.start_deleter();
  g.leave(100);
  CHECK_FALSE(g.stores_both("put", "put", 0));
  CHECK_FALSE(g.stores_both("put", "delete", 1));  // the majority goes on without it
  CHECK(g.stores_both("put", "delete", 0));
  CHECK(g.stores_both("delete", "put", 0));
  g.leave(50);
  CHECK_FALSE(g.stores_both("put", "delete", 0));
}

TEST_CASE("a leader accepts only deletions while its disk or another voter's stops the group") {
  tight_group g;
  g.start_deleter(GENERATE(hosting::plain, hosting::typed_actor));
  g.acknowledge(g.lead(), 1);
  auto& growth = g.node.room->growth;
  g.leave(400);
  growth.note_peer_stops(raft::node_id{4}, {orders}, g.t.now());  // no voter
  growth.note_peer_stops(raft::node_id{2}, {raft::group_id{1}}, g.t.now());
  CHECK(g.takes("put"));
  SECTION("its own") {
    growth.restore({{orders, 600 * mib}});
  }
  SECTION("another's") {
    growth.note_peer_stops(raft::node_id{3}, {orders}, g.t.now());
  }
  CHECK_FALSE(g.takes("put"));
  CHECK_FALSE(g.takes("throw"));
  CHECK_FALSE(g.takes(in_session(7, "put"), true));
  CHECK(g.takes("delete"));
  CHECK(g.takes(in_session(0, ""), true));
  CHECK(g.takes(in_session(7, "delete"), true));
}

TEST_CASE("a follower drops the entries of a stopped group before they reach the reserve") {
  tight_group g;
  g.start_deleter();
  g.node.room->growth.restore({{orders, 600 * mib}});
  g.leave(400);
  CHECK(g.stores("put"));  // the leader may not have known yet
  g.leave(270);
  CHECK(g.stores("put"));  // nor does a leader of the previous release ever learn of it
  actors::send(*g.member, actors::level_agreed{{codec::level_of(codec::feature::growth_stops), 0}});
  g.t.run();
  CHECK_FALSE(g.stores("put"));
  CHECK(g.stores("delete"));
}

TEST_CASE("the growth of groups has fixed bytes") {
  using namespace std::string_literals;
  const actors::growth_table::bytes_by_group grown{{raft::group_id{0x0102}, 3 * mib}};
  const auto bytes = "\0\0\0\0\0\0\1\2\0\0\0\0\0\x30\0\0"s;
  CHECK(groups::encode_growth(grown) == bytes);
  CHECK(groups::decode_growth(bytes) == grown);
  CHECK_FALSE(groups::decode_growth(bytes.substr(1)));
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
