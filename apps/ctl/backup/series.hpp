// series: numbered backups in a directory, keeping the newest ones. Independent of when they
// are made. "troupectl backup --help" lists what is never deleted.
//
// An incomplete backup is deleted once enough complete ones are newer, or if the next one is
// incomplete too and has all that it has. The file .full lists the full backups, because one from
// before a group was added looks like a backup with --group, which must stay.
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

  /// Creates and locks the directory, and removes the leftovers of a killed run.
  outcome open();
  /// Takes a backup and only then deletes old ones. An incomplete one neither counts nor deletes a
  /// complete one. Empty `groups` means all groups.
  outcome add(session& s, const std::vector<std::string>& groups);
  /// Writes the reason of a failure into the file FAILED; a success removes that file.
  void note(const outcome& last) const;
  /// How much of `interval` remains since the newest complete backup started.
  [[nodiscard]] std::chrono::milliseconds left_of(std::chrono::milliseconds interval) const;

 private:
  using numbered = std::vector<std::pair<std::uint64_t, std::string>>;
  /// The files that are named like backups, with `ending` after that; newest first.
  [[nodiscard]] raft::expected<numbered, failure> files(std::string_view ending = {}) const;
  /// Complete and incomplete ones.
  [[nodiscard]] raft::expected<numbered, failure> all_files() const;
  [[nodiscard]] outcome thin_out(const numbered& old, const std::vector<saved_group>& now) const;

  std::filesystem::path directory_;
  std::size_t keep_;
  locked_path lock_;
};

}  // namespace troupe::apps
