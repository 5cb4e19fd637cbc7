// Erasing a group from the log and the state, and the file of group names.
#include <filesystem>
#include <fstream>
#include <random>

#include "codec/unnamed_group.hpp"
#include "persistence/group_names.hpp"
#include "tests/persistence/fault_env.hpp"
#include "tests/persistence/snapshot_fixture.hpp"

namespace troupe::persistence::group_erasure_test {
namespace {

constexpr raft::hard_state voted{raft::term{5}, raft::node_id{2}};
constexpr raft::group_id other{9};

void append_to_other(log_fixture& log, std::uint64_t index, std::size_t bytes) {
  const auto write = log_fixture::write_of(index, {5}, voted, bytes);
  const group_write job{other, &write};
  REQUIRE(log.store().append({&job, 1}).ok());
}

std::uintmax_t bytes_of_files(const std::string& directory, const std::string& extension) {
  std::uintmax_t bytes = 0;
  for (const auto& file : std::filesystem::directory_iterator(directory)) {
    std::error_code deleted;
    const auto size = file.file_size(deleted);
    if (!deleted && file.path().extension() == extension) bytes += size;
  }
  return bytes;
}

}  // namespace

TEST_CASE("an erased log counts as never written, and the group can begin again") {
  log_fixture log;
  log.load(voters_of({1, 2}));
  log.append_entries(1, {5, 5, 5}, voted);
  append_to_other(log, 1, 20);
  REQUIRE(log.store().compact(log.group, raft::log_index{1}).ok());
  REQUIRE(log.store().erase(log.group, voters_of({1, 2})).ok());
  if (GENERATE(false, true)) log.reopen();
  CHECK(log.store().groups_with_history() == std::set{other});
  const auto fresh = log.load(voters_of({3}));
  CHECK(fresh.hard == raft::hard_state{});
  CHECK(fresh.last.is_none());
  CHECK(fresh.snapshot.peers == voters_of({3}));

  log.append_entries(1, {1}, raft::hard_state{raft::term{1}, {}});
  log.reopen();
  const auto again = log.load({});
  CHECK(again.snapshot.peers == voters_of({3}));
  CHECK(log.terms_read(1, 9) == std::vector<std::uint64_t>{1});
}

TEST_CASE("erasing a log deletes its segments, and it stays erased when the record is gone") {
  constexpr std::size_t entry_bytes = 40'000;
  log_fixture log(nullptr, 64U << 10U);
  log.load(voters_of({1}));
  for (std::uint64_t i = 1; i <= 3; ++i) {
    REQUIRE(log.append(log_fixture::write_of(i, {5}, voted, entry_bytes)).ok());
  }
  const auto first_segment = log.path() + "/0000000000000001.segment";
  REQUIRE(std::filesystem::exists(first_segment));
  REQUIRE(log.store().erase(log.group, {}).ok());
  CHECK_FALSE(std::filesystem::exists(first_segment));
  for (std::uint64_t i = 1; i <= 4; ++i) {
    append_to_other(log, i, entry_bytes);
    REQUIRE(log.store().compact(other, raft::log_index{i}).ok());
    log.reopen();
    CHECK(log.store().groups_with_history() == std::set{other});
  }
}

TEST_CASE("an erased state is empty, frees its space and leaves other groups alone") {
  state_fixture states;
  states.apply_up_to(199);
  std::string noise(2U << 20U, '\0');
  // NOLINTNEXTLINE(bugprone-random-generator-seed): the noise must be repeatable
  std::ranges::generate(noise, [random = std::mt19937()]() mutable { return char(random()); });
  {
    const auto batch = states.state->begin();
    batch->put("noise", noise);
    REQUIRE(batch->commit({raft::log_index{200}, state_fixture::term_of(200), {}}).ok());
  }
  auto neighbour = *states.store->open_group(state_fixture::neighbour, voters_of({1}));
  REQUIRE(state_fixture::apply(*neighbour, 1).ok());
  neighbour.reset();
  REQUIRE(states.store->flush().ok());
  const auto before = bytes_of_files(states.path(), ".sst");

  REQUIRE(states.store->erase(state_fixture::group).ok());
  CHECK(state_fixture::apply(*states.state, 201).code() == status_code::fenced);
  CHECK(states.store->durable_applied(state_fixture::group).is_none());
  GENERATE(false, true) ? states.reopen() : states.take_over();
  CHECK(states.state->applied().is_none());
  CHECK_FALSE(states.state->view()->get("sum"));
  CHECK_FALSE(states.state->own_view()->get("last"));
  CHECK((*states.store->open_group(state_fixture::neighbour, {}))->view()->get("sum") == "1");
  states.reopen();  // waits for the deletion of obsolete tables
  CHECK(bytes_of_files(states.path(), ".sst") < before - noise.size() / 2);
}

TEST_CASE("erasing a small state rewrites no table") {
  state_fixture states;
  states.apply_up_to(200);
  REQUIRE(states.store->flush().ok());
  const auto before = bytes_of_files(states.path(), ".sst");
  REQUIRE(states.store->erase(state_fixture::group).ok());
  CHECK(bytes_of_files(states.path(), ".sst") == before);
  states.reopen();
  CHECK(states.state->applied().is_none());
  CHECK_FALSE(states.state->view()->get("sum"));
}

TEST_CASE("erasing a state on a full disk is rejected, and the store stays writable") {
  fault_env env;
  state_fixture states(&env);
  states.apply_up_to(5);
  REQUIRE(states.store->flush().ok());
  env.set_space_left(0);
  CHECK(states.store->erase(state_fixture::group).code() == status_code::no_space);
  env.set_space_left(std::nullopt);
  states.apply_up_to(6);
  CHECK(states.store->flush().ok());
}

TEST_CASE("a state is erased although the disk has no room for what it still holds") {
  fault_env env;
  state_fixture states(&env);
  states.apply_up_to(5);
  REQUIRE(states.store->flush().ok());
  env.set_space_left(4U << 20U);
  auto batch = states.state->begin();
  batch->put("large", std::string(65U << 20U, 'x'));
  REQUIRE(batch->commit({raft::log_index{6}, raft::term{1}, {}}).ok());
  batch.reset();
  REQUIRE(states.store->flush().code() == status_code::no_space);
  // Although the limit of what may be held is reached, another group can record the removal.
  auto removal = (*states.store->open_group(other, voters_of({1})))->begin();
  CHECK(removal->commit({raft::log_index{1}, raft::term{1}, {}}).ok());
  removal.reset();
  CHECK(states.store->erase(state_fixture::group).ok());
  CHECK(states.store->held_bytes() == 0);
  CHECK_FALSE(states.store->is_out_of_space());
  env.set_space_left(std::nullopt);
  states.reopen();
  CHECK(states.state->applied().is_none());
  CHECK_FALSE(states.state->view()->get("large"));
}

TEST_CASE("a torn line in the file of group names costs only that name") {
  const scratch_directory scratch;
  const auto path = scratch.path() + "/group-names";
  std::ofstream(path) << "orders\ninvoi";
  REQUIRE(group_names(path).record("stock").ok());
  const group_names names(path);
  CHECK(names.name_of(codec::group_id_of("orders")) == "orders");
  CHECK(names.name_of(codec::group_id_of("stock")) == "stock");
  const auto lost = codec::group_id_of("invoices");
  CHECK(codec::is_valid_group_name(names.name_of(lost)));
  CHECK(codec::stored_id_of(names.name_of(lost)) == lost);
  CHECK(names.name_of(raft::group_id{0xab}) == "unnamed-00000000000000ab");
}

}  // namespace troupe::persistence::group_erasure_test
