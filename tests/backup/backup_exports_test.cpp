#include "backup/backup_exports.hpp"

#include <catch2/catch.hpp>
#include <future>
#include <thread>

namespace troupe::groups {
namespace {

/// Makes one copy, and reports the thread that deletes it.
struct watched_copies final : state_copies {
  raft::expected<state_copy_ptr, error> copy(const std::string& group) override {
    if (group == "next") {
      is_made.set_value();
      return state_copy_ptr{};
    }
    return state_copy_ptr(new state_copy({}, {}), [this](const state_copy* gone) {
      delete gone;
      deleted_on.set_value(std::this_thread::get_id());
    });
  }
  error replace(const std::string&, const raft::snapshot_point&, codec::group_level,
                const std::string&) override {
    return {};
  }
  [[nodiscard]] std::string scratch_directory() const override { return {}; }
  [[nodiscard]] std::string lasting_directory() const override { return {}; }

  std::promise<void> is_made;
  std::promise<std::thread::id> deleted_on;
};

}  // namespace

TEST_CASE("the files of a copy are not deleted on the thread that withdraws it") {
  const auto states = std::make_shared<watched_copies>();
  auto deleted_on = states->deleted_on.get_future();
  backup_exports copies(states);
  const auto name = copies.offer("kv").value();
  REQUIRE(copies.offer("next"));
  states->is_made.get_future().wait();
  copies.withdraw(name);
  CHECK(deleted_on.get() != std::this_thread::get_id());
  CHECK(copies.part(name, 0).error().code == error_code::invalid_argument);
}

}  // namespace troupe::groups
