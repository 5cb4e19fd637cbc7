// A leap covers more indexes than any machine has memory, so nothing may be kept for each of them.
#include <catch2/catch.hpp>

#include "raft/rescue.hpp"
#include "tests/persistence/fault_env.hpp"
#include "tests/persistence/log_fixture.hpp"

namespace troupe::persistence::log_leap_test {
namespace {

using raft::log_index;
using ranges = std::vector<std::pair<std::uint64_t, std::uint64_t>>;

constexpr std::uint64_t far = 1'800'000'000'000'000;
constexpr std::uint64_t rescue_term = 1 + raft::rescue_term_leap;

struct fast_disk {
  fault_env env;
};

/// Two commands, a leap to `far`, a configuration and one more command.
struct rescued_log : fast_disk, log_fixture {
  rescued_log() : log_fixture(&env, 64U << 10U) {
    load(voters_of({1, 2, 3}));
    const raft::hard_state hard{raft::term{1}, {}};
    append_entries(1, {1, 1}, hard);
    REQUIRE(
        append(raft::forced_configuration(hard, log_index{2}, log_index{far}, voters_of({1}), {}))
            .ok());
    append_entries(far + 2, {rescue_term});
  }

  ranges read(std::uint64_t first, std::uint64_t last = far + 2) {
    const auto found = store().read(group, log_index{first}, log_index{last}, 1U << 20U);
    REQUIRE(found);
    ranges all;
    for (const auto& e : *found) all.emplace_back(e->index.value(), e->last().value());
    return all;
  }

  /// Copies all live records to a new segment, and deletes the others.
  void copy_forward() {
    const auto newest = store().newest_segment();
    for (int step = 0; store().retire(newest).value(); ++step) REQUIRE(step < 100);
  }
};

}  // namespace

TEST_CASE("log: a leap is one entry, also after a restart and after it was copied forward") {
  rescued_log log;
  const ranges whole{{1, 1}, {2, 2}, {3, far}, {far + 1, far + 1}, {far + 2, far + 2}};
  CHECK(log.read(1) == whole);
  log.reopen();
  CHECK(log.read(1) == whole);
  log.copy_forward();
  log.reopen();
  CHECK(log.read(1) == whole);
  CHECK(log.read(10, 20) == ranges{{10, 20}});
  const auto loaded = log.load({});
  CHECK(loaded.last == log_index{far + 2});
  CHECK(loaded.configurations.at(0).first == log_index{far + 1});
}

TEST_CASE("log: a compaction and a truncation can cut a leap") {
  rescued_log log;
  REQUIRE(log.store().compact(log.group, log_index{1'000}).ok());
  log.append_entries(5'000, {rescue_term + 1}, raft::hard_state{raft::term{rescue_term + 1}, {}});
  if (GENERATE(false, true)) log.copy_forward();
  if (GENERATE(false, true)) log.reopen();
  CHECK(log.read(1'001) == ranges{{1'001, 4'999}, {5'000, 5'000}});
  CHECK(log.load({}).configurations.empty());
  REQUIRE(log.store().compact(log.group, log_index{5'000}).ok());
  CHECK(log.store().bytes(log.group) == 0);
}

}  // namespace troupe::persistence::log_leap_test
