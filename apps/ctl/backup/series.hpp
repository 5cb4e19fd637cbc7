// series: numbered backups in a directory, of which the newest are kept. Knows nothing of when they
// are made. docs/backup.md says what is never deleted.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "apps/ctl/backup/file.hpp"

namespace troupe::apps {

class backup_series {
 public:
  backup_series(std::filesystem::path directory, std::size_t keep)
      : directory_(std::move(directory)), keep_(keep) {}

  /// Creates and locks the directory, and removes what a killed run has left.
  outcome open();
  /// Makes a backup, and only then deletes old ones. No `groups`: all.
  outcome add(session& s, const std::vector<std::string>& groups);
  /// Writes the reason of a failure into the file FAILED; a success removes that file.
  void note(const outcome& last) const;
  /// What is left of `interval` since the newest backup began.
  [[nodiscard]] std::chrono::milliseconds left_of(std::chrono::milliseconds interval) const;

 private:
  using numbered = std::vector<std::pair<std::uint64_t, std::string>>;
  /// The files that are named like backups, with `ending` after that; newest first.
  [[nodiscard]] raft::expected<numbered, failure> files(std::string_view ending = {}) const;
  [[nodiscard]] outcome thin_out(const numbered& old, const std::vector<saved_group>& now) const;

  std::filesystem::path directory_;
  std::size_t keep_;
  claimed_path lock_;
};

}  // namespace troupe::apps
