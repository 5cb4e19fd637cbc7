// troupe::back_up(): writes what the backup saver sends to a file on this node.
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>

#include "actors/system_clock.hpp"
#include "backup/backup_saver.hpp"
#include "backup/recovery_call.hpp"
#include "backup/rules/backup_contents.hpp"
#include "persistence/durable_file.hpp"
#include "troupe/recovery.hpp"

namespace troupe::groups {
namespace {

error file_error(const persistence::status& why) {
  return why.ok() ? error{} : error{error_code::storage_failed, why.message(), {}};
}

/// Another backup may have renamed the file between its opening and its locking.
bool is_still_at(int file, const std::string& path) {
  struct stat opened {};
  struct stat named {};
  return ::fstat(file, &opened) == 0 && ::lstat(path.c_str(), &named) == 0 &&
         opened.st_ino == named.st_ino;
}

/// Appears under its name only when it is kept.
class unfinished_backup final : public backup_output {
 public:
  unfinished_backup() = default;
  ~unfinished_backup() override {
    if (!unfinished_.empty()) ::unlink(unfinished_.c_str());
  }
  unfinished_backup(const unfinished_backup&) = delete;
  unfinished_backup& operator=(const unfinished_backup&) = delete;

  error open(const std::string& path) {
    // A backup may contain secrets.
    file_ = persistence::open_file(
        ::open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
    if (!file_.valid()) return file_error(persistence::system_failure("create", path));
    const bool is_busy = ::flock(file_.number(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
    if (is_busy || !is_still_at(file_.number(), path)) {
      return {error_code::refused, "another backup is writing to " + path, {}};
    }
    unfinished_ = path;
    if (::ftruncate(file_.number(), 0) == 0) return {};
    return file_error(persistence::system_failure("truncate", path));
  }

  std::string write(std::string_view bytes) override {
    return file_error(file_.write(bytes, unfinished_)).message;
  }

  bool cut_to(std::uint64_t bytes) override {
    const auto end = static_cast<off_t>(bytes);
    return ::ftruncate(file_.number(), end) == 0 && ::lseek(file_.number(), end, SEEK_SET) == end;
  }

  error keep_as(const std::string& path) {
    if (::fsync(file_.number()) != 0) return file_error(persistence::system_failure("sync", path));
    if (auto why = read_back(); !why.empty()) {
      return {error_code::storage_failed, path + " failed verification: " + why, {}};
    }
    if (std::rename(unfinished_.c_str(), path.c_str()) != 0) {
      return file_error(persistence::system_failure("rename to", path));
    }
    unfinished_.clear();
    return file_error(persistence::sync_directory(persistence::parent_of(path)));
  }

 private:
  [[nodiscard]] std::string read_back() const {
    auto reader = read_backup_file(unfinished_);
    if (const auto head = reader.begin(); !head) return head.error();
    for (;;) {
      const auto group = reader.next_group();
      if (!group || !*group) return group ? std::string() : group.error();
    }
  }

  persistence::open_file file_;
  std::string unfinished_;
};

error save_to_file(node& on, durable::app_views& views, const std::string& path,
                   std::chrono::milliseconds timeout) {
  unfinished_backup file;
  if (auto why = file.open(path + ".unfinished"); why.code != error_code::ok) return why;
  backup_assembly backup(file, {.timeout = timeout}, system_now_ms());
  auto why = save_backup(on, views, backup.order(), [&](job_message kind, std::string_view body) {
    auto failure = backup.take(kind, body);
    return failure.empty() ? error{} : error{error_code::storage_failed, std::move(failure), {}};
  });
  if (why.code != error_code::ok) return why;
  if (backup.doubts().empty()) return file.keep_as(path);
  const auto other_path = path + std::string(incomplete_ending);
  if (why = file.keep_as(other_path); why.code != error_code::ok) return why;
  auto text =
      other_path + " was saved, but may be missing writes: " + backup.outcomes().summary("saved");
  for (const auto& warning : backup.warnings()) text.append("; ").append(warning);
  return {error_code::refused, std::move(text), {}};
}

}  // namespace
}  // namespace troupe::groups

namespace troupe {

error back_up(node& on, const std::string& file, std::chrono::milliseconds timeout) {
  return groups::with_services(on, [&](const groups::backup_services& services) {
    auto why = groups::repeat_for(timeout, [&] { return check_recovery_nodes(services); });
    if (why.code != error_code::ok) return why;
    return groups::save_to_file(on, *services.views, file, timeout);
  });
}

}  // namespace troupe
