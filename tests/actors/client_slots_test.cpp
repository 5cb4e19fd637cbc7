// Which connection gives way when a port's slots or the client memory are exhausted. No sockets: a
// connection is its slot, and what it was told.
#include "actors/links/client_slots.hpp"

#include <algorithm>
#include <catch2/catch.hpp>
#include <deque>
#include <optional>

#include "actors/links/pending_requests.hpp"

namespace troupe::actors::client_slots_test {
namespace {

using enum connection_activity;

constexpr std::uint64_t mib = 1U << 20U;
constexpr std::size_t spare = 16;

tenant_key group(std::string_view name, std::string_view account = {}) {
  return {tenant_hash(account), tenant_hash(name)};
}

struct connection {
  std::shared_ptr<client_slot> slot;
  memory_claim memory;
  std::optional<shortage> told{};
};

struct port {
  explicit port(std::size_t slots_max)
      : slots(std::make_shared<client_slots>(client_slots::limits{"clients", slots_max, spare},
                                             budget)) {}

  /// As a port does it. The connections that were told to close have done so, except writers.
  connection& accept(std::string_view address = "127.0.0.1") {
    REQUIRE(slots->make_room());
    for (auto& one : all) {
      if (one.told == shortage::slots && one.slot->activity != writing) one.slot->close();
    }
    const auto slot = slots->open(address);
    auto& made = all.emplace_back(slot, memory_claim(slot->memory()));
    slot->give_way = [&made](shortage of) { made.told = of; };
    slot->set_activity(idle);
    return made;
  }

  /// Null if its first request is rejected.
  connection* connect(tenant_key tenant, connection_activity then = idle) {
    auto& made = accept();
    made.slot->set_tenant(tenant);
    if (!made.slot->take()) {
      made.slot->close();
      return nullptr;
    }
    made.slot->set_activity(then);
    return &made;
  }

  void fill(std::size_t count, tenant_key tenant, connection_activity then) {
    for (std::size_t i = 0; i < count; ++i) REQUIRE(connect(tenant, then) != nullptr);
  }

  [[nodiscard]] long told_of(tenant_key tenant) const {
    return std::ranges::count_if(
        all, [&](const connection& one) { return one.told && one.slot->tenant() == tenant; });
  }

  std::shared_ptr<memory_budget> budget = std::make_shared<memory_budget>(64 * mib);
  std::shared_ptr<client_slots> slots;
  std::deque<connection> all;
};

}  // namespace

TEST_CASE("a lone tenant has all slots, and displaces only an idle connection of its own") {
  const auto doing = GENERATE(idle, waiting, attached, writing);
  port p(10);
  p.fill(10, group("a"), doing);
  CHECK(p.told_of(group("a")) == 0);
  CHECK((p.connect(group("a")) != nullptr) == (doing == idle));
  CHECK(p.told_of(group("a")) == (doing == idle ? 1 : 0));
}

TEST_CASE("a group that has the most slots replaces none of its own") {
  port p(10);
  p.fill(10, group("a"), idle);
  const auto slot = p.accept().slot;
  slot->set_tenant(group("a"));
  CHECK_FALSE(slot->take(true));
  CHECK(p.told_of(group("a")) == 0);
  slot->set_tenant(group("b"));
  CHECK(slot->take(true));
}

TEST_CASE("the tenant with the most slots gives way until both have as many") {
  const auto doing = GENERATE(waiting, attached);
  port p(10);
  p.fill(10, group("noisy"), doing);
  p.fill(5, group("quiet"), doing);
  CHECK(p.told_of(group("noisy")) == 5);
  CHECK(p.connect(group("quiet")) == nullptr);
  CHECK(p.connect(group("noisy")) == nullptr);
  CHECK(p.told_of(group("quiet")) == 0);
}

TEST_CASE("idle connections go first, then waits, then streams, and writes last") {
  port p(8);
  p.fill(4, group("noisy"), writing);
  std::vector<connection*> in_order;
  for (const auto doing : {attached, waiting, idle, idle}) {
    in_order.push_back(p.connect(group("noisy"), doing));
  }
  std::ranges::reverse(in_order);
  // The one that has been idle for longer.
  in_order[0]->slot->since = in_order[1]->slot->since.load() - std::chrono::seconds{1};
  for (std::size_t i = 0; i < in_order.size(); ++i) {
    REQUIRE(p.connect(group(std::to_string(i)), writing) != nullptr);
    CHECK(in_order[i]->told == shortage::slots);
    CHECK(p.told_of(group("noisy")) == static_cast<long>(i + 1));
  }
}

TEST_CASE("a wait is found among many writes") {
  port p(1'000);
  p.fill(999, group("noisy"), writing);
  const auto* const wait = p.connect(group("noisy"), waiting);
  REQUIRE(p.connect(group("quiet")) != nullptr);
  CHECK(wait->told == shortage::slots);
}

TEST_CASE("writes that hang let some others in, and never stop the port from accepting") {
  port p(100);
  p.fill(100, group("noisy"), writing);
  std::size_t admitted = 0;
  for (int i = 0; i < 100; ++i) admitted += p.connect(group("other"), writing) != nullptr ? 1 : 0;
  CHECK(admitted > 0);
  CHECK(admitted < spare / 2);
  for (int i = 0; i < 100; ++i) p.accept();
}

TEST_CASE("a tenant whose writes hang cannot take back the slot that another uses now and then") {
  port p(100);
  p.fill(100, group("noisy"), writing);
  for (int i = 0; i < 100; ++i) {
    const auto* const quiet = p.connect(group("quiet"));
    REQUIRE(quiet != nullptr);
    quiet->slot->close();
    CHECK(p.connect(group("noisy"), writing) == nullptr);
  }
  CHECK(p.told_of(group("noisy")) == 1);
}

TEST_CASE("an account with many groups is one tenant, and so is each group of one account") {
  port p(10);
  p.fill(3, group("quiet", "ann"), attached);
  for (int i = 0; i < 7; ++i) p.fill(1, group(std::to_string(i), "bo"), attached);
  CHECK(p.connect(group("7", "bo")) == nullptr);
  CHECK(p.connect(group("quiet", "ann"), attached) != nullptr);
  CHECK(p.told_of(group("quiet", "ann")) == 0);

  port shared(10);
  shared.fill(10, group("noisy", "gateway"), attached);
  CHECK(shared.connect(group("quiet", "gateway")) != nullptr);
}

TEST_CASE("a connection counts for the group that it has addressed last") {
  port p(10);
  p.fill(10, group("quiet"), waiting);
  for (auto& one : p.all) one.slot->set_tenant(group("noisy"));
  CHECK(p.connect(group("noisy")) == nullptr);
  CHECK(p.connect(group("quiet")) != nullptr);
}

TEST_CASE("silent connections displace their own address's oldest, and no tenant that has fewer") {
  port p(20);
  const auto* const quiet = p.connect(group("quiet"));
  const auto& elsewhere = p.accept("127.0.0.2");
  const auto& oldest = p.accept();
  for (int i = 0; i < 200; ++i) p.accept();
  CHECK(oldest.told == shortage::slots);
  CHECK_FALSE(p.all.back().told);
  CHECK_FALSE(elsewhere.told);
  CHECK_FALSE(quiet->told);
  CHECK(p.connect(group("another")) != nullptr);
}

TEST_CASE("silent connections from many addresses displace no tenant that has fewer in all") {
  port p(100);
  p.fill(10, group("quiet"), waiting);
  for (int i = 0; i < 500; ++i) p.accept("127.0.1." + std::to_string(i));
  CHECK(p.told_of(group("quiet")) == 0);
}

TEST_CASE("a connection that has sent nothing displaces no client that has state") {
  port p(20);
  p.fill(20, group("a"), attached);
  for (int i = 0; i < 200; ++i) p.accept();
  CHECK(p.told_of(group("a")) == 0);
}

TEST_CASE("a port pauses while the connections that must close are still open") {
  port p(4);
  std::size_t accepted = 0;
  while (p.slots->make_room()) {
    auto& made = p.all.emplace_back(p.slots->open("127.0.0.1"), memory_claim());
    made.slot->give_way = [](shortage) {};
    made.slot->set_activity(idle);
    REQUIRE(++accepted <= 4 + spare);
  }
  CHECK(accepted == 4 + spare);
  p.all.front().slot->close();
  CHECK(p.slots->make_room());
}

TEST_CASE("a lone tenant has all client memory, and another is granted some of it") {
  port p(100);
  p.fill(14, group("noisy"), waiting);
  for (auto& one : p.all) REQUIRE(one.memory.grow_to(4 * mib));
  CHECK_FALSE(p.connect(group("noisy"))->memory.grow_to(4 * mib));
  CHECK(p.told_of(group("noisy")) == 0);

  CHECK(p.connect(group("quiet"))->memory.grow_to(10 * mib));
  CHECK(p.told_of(group("noisy")) == 3);
  CHECK(std::ranges::count(p.all, std::optional(shortage::memory), &connection::told) == 3);
  for (auto& one : p.all) one.memory.hold(0);
  CHECK(p.budget->used_bytes() == 0);
}

TEST_CASE("memory of writes is never taken, and is overdrawn by at most an eighth and a claim") {
  port p(100);
  p.fill(14, group("noisy"), writing);
  for (auto& one : p.all) REQUIRE(one.memory.grow_to(4 * mib));
  for (int i = 0; i < 20; ++i) {
    const bool is_granted = p.connect(group(std::to_string(i)), writing)->memory.grow_to(4 * mib);
    CHECK(is_granted == (i < 3));
  }
  CHECK(p.told_of(group("noisy")) == 0);
}

TEST_CASE("a small tenant gets a small claim, however far another's responses exceed the budget") {
  port p(100);
  p.connect(group("noisy"), writing)->memory.hold(200 * mib);
  CHECK_FALSE(p.connect(group("noisy"))->memory.grow_to(1));
  CHECK(p.connect(group("quiet"))->memory.grow_to(memory_budget::small_bytes_max));
  CHECK_FALSE(p.connect(group("quiet"))->memory.grow_to(1));
}

TEST_CASE("beyond a connection's pending requests only the largest group is rejected") {
  pending_requests pending(100);
  std::uint64_t id = 0;
  const auto add = [&](std::string_view name) { return pending.add(++id, name); };
  for (int i = 0; i < 100; ++i) REQUIRE(add("noisy"));
  CHECK_FALSE(add("noisy"));
  for (int i = 0; i < 100; ++i) REQUIRE(add("quiet " + std::to_string(i)));
  CHECK_FALSE(add("one too many"));
  for (std::uint64_t one = 1; one <= 100; ++one) pending.remove(one);
  pending.remove(102);
  CHECK(add("noisy"));
}

}  // namespace troupe::actors::client_slots_test
