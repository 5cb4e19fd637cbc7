#include "persistence/condemned_state.hpp"

#include <filesystem>
#include <system_error>

#include "persistence/durable_file.hpp"

namespace troupe::persistence {
namespace {

std::string mark_of(const std::string& state_path) {
  return state_path + ".condemned";
}

status failure_of(std::string_view doing, const std::string& path, const std::error_code& why) {
  return {status_code::io_error, std::string(doing) + " " + path + ": " + why.message()};
}

}  // namespace

status condemn_state(const std::string& state_path) {
  return replace_file(mark_of(state_path), "found damaged; put aside at the next start\n");
}

bool is_state_condemned(const std::string& state_path) {
  std::error_code ignored;
  return std::filesystem::exists(mark_of(state_path), ignored);
}

status put_state_aside(const std::string& state_path) {
  const auto aside = state_path + ".damaged";
  std::error_code failed;
  // The marker is removed last, so an interrupted move is repeated.
  if (std::filesystem::exists(state_path, failed)) {
    std::filesystem::remove_all(aside, failed);
    if (failed) return failure_of("remove", aside, failed);
    if (auto moved = rename_directory(state_path, aside); !moved.ok()) return moved;
  }
  std::filesystem::remove(mark_of(state_path), failed);
  if (failed) return failure_of("remove", mark_of(state_path), failed);
  return sync_directory(parent_of(state_path));
}

}  // namespace troupe::persistence
