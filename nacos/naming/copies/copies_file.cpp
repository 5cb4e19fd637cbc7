#include "nacos/naming/copies/copies_file.hpp"

#include <algorithm>
#include <filesystem>
#include <new>
#include <utility>

#include "actors/logging.hpp"
#include "nacos/naming/copies/copies_codec.hpp"
#include "persistence/durable_file.hpp"
#include "persistence/sealed_record.hpp"

namespace troupe::naming {

namespace {

/// Also the checksum key. Stored on disk: do not change.
constexpr const char* copies_file_name = "ephemeral";

constexpr std::uint64_t saving_pause_ms = 5'000;
constexpr std::uint64_t saved_bytes_per_ms = 1'000;
/// An old file is ignored at startup, so it is rewritten even without changes.
constexpr std::uint64_t renewal_ms = 60'000;

raft::expected<saved_copies, std::string> read_saved(const std::string& path) try {
  const auto bytes = persistence::read_file(path);
  if (!bytes) return raft::unexpected(std::string(bytes.error().message()));
  const auto body = persistence::unseal(copies_file_name, *bytes);
  if (!body) return raft::unexpected(path + ": wrong checksum");
  auto saved = decode_saved(*body);
  if (!saved) return raft::unexpected(path + ": " + saved.error().what);
  return std::move(*saved);
} catch (const std::bad_alloc&) {
  return raft::unexpected(path + ": out of memory");
}

bool holds_instances(const saved_copies& saved) {
  return std::any_of(saved.updates.begin(), saved.updates.end(),
                     [](const auto& update) { return !update.changes.empty(); });
}

}  // namespace

copies_file::copies_file(const std::string& directory, std::shared_ptr<shared_instances> of)
    : path_(directory + '/' + copies_file_name), of_(std::move(of)) {
  std::error_code ignored;
  if (!std::filesystem::exists(path_, ignored)) return;
  changes_ = UINT64_MAX;  // the file is from another run
  if (auto saved = read_saved(path_)) {
    of_->recall(std::move(*saved));
  } else {
    actors::log_warning("saved ephemeral instances are ignored: {}", saved.error());
  }
}

void copies_file::keep(std::uint64_t steady_ms) {
  const auto age_ms = steady_ms - saved_ms_;
  if (age_ms < std::max(saving_pause_ms, bytes_ / saved_bytes_per_ms)) return;
  const bool is_due = of_->changes() != changes_ || (has_instances_ && age_ms >= renewal_ms);
  if (is_due && save()) saved_ms_ = steady_ms;
}

void copies_file::finish() {
  if (of_->changes() != changes_ || has_instances_) save();
}

bool copies_file::save() try {
  const auto changes = of_->changes();
  const auto saved = of_->saved();
  if (!saved) return false;
  const auto bytes = persistence::seal(copies_file_name, encode(*saved));
  const auto written = persistence::replace_file(path_, bytes);
  if (written.ok()) {
    changes_ = changes;
  } else if (!has_failed_) {
    actors::log_warning("ephemeral instances cannot be saved: {}", written.message());
  }
  has_failed_ = !written.ok();
  has_instances_ = holds_instances(*saved);
  bytes_ = bytes.size();
  return true;
} catch (const std::bad_alloc&) {
  if (!std::exchange(has_failed_, true)) {
    actors::log_warning("ephemeral instances cannot be saved: out of memory");
  }
  return true;
}

}  // namespace troupe::naming
