// file: reads and writes a backup file on the machine that runs troupectl. Independent of clusters.
#pragma once

#include <string>
#include <vector>

#include "apps/ctl/backup_report.hpp"

namespace troupe::apps {

constexpr std::string_view unfinished_ending = ".unfinished";

raft::unexpected<failure> backup_fails(int exit_code, std::string why);
/// An error that reads "NAME WHAT: " followed by the text of errno.
raft::unexpected<failure> file_fails(const std::string& name, const char* what);

/// An open file or directory, locked against other troupectl processes.
class locked_path {
 public:
  locked_path() = default;
  ~locked_path();
  locked_path(const locked_path&) = delete;
  locked_path& operator=(const locked_path&) = delete;

  /// Call once, with the flags of open(2).
  outcome open(const std::string& path, int flags);
  [[nodiscard]] int number() const { return number_; }

 private:
  int number_ = -1;
};

/// A file that appears under its name when it is finished, or the standard output ("-").
class backup_file final : public groups::backup_output {
 public:
  explicit backup_file(std::string name);
  ~backup_file() override;
  backup_file(const backup_file&) = delete;
  backup_file& operator=(const backup_file&) = delete;

  outcome open();
  std::string write(std::string_view bytes) override;
  bool cut_to(std::uint64_t bytes) override;
  /// Reads the file back, and makes it and its name durable. Unless it is complete, that name gets
  /// incomplete_ending.
  outcome keep(bool is_complete);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] bool is_output() const { return name_ == "-"; }

 private:
  std::string name_;
  std::string temporary_;
  locked_path file_;
  bool is_unfinished_ = false;
};

codec::backup_reader read_backup(const std::string& path);
/// Reads and checks the whole file.
raft::expected<std::vector<saved_group>, std::string> groups_in(const std::string& path);

}  // namespace troupe::apps
