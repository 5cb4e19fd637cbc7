// The file `origin` contains its own creation time, which no copy tool preserves. Each start
// creates a new one, so files from an earlier run are detected even if they were written over the
// current ones.
//
// Its first line is that time in seconds and nanoseconds, or empty. The second is `own`, or else
// `moved` or `put-back` with the ids of the groups whose logs may be out of date. There, id 0 means
// the shards that the directory has not named yet. The third line is `HOST:PATH`.
#include "persistence/copied_directory.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <sstream>

#include "persistence/durable_file.hpp"
#include "persistence/open_file.hpp"

namespace troupe::persistence {
namespace {

/// Other file systems, such as network ones, may invent or change it. Btrfs on older kernels omits
/// it from the log that it replays after a power failure.
bool keeps_creation_times(const std::string& path) {
  constexpr std::uint32_t zfs_magic = 0x2fc12fc1;
  struct statfs found {};
  if (::statfs(path.c_str(), &found) != 0) return false;
  const auto type = static_cast<std::uint32_t>(found.f_type);
  return type == EXT4_SUPER_MAGIC || type == XFS_SUPER_MAGIC || type == zfs_magic ||
         type == TMPFS_MAGIC || type == OVERLAYFS_SUPER_MAGIC;
}

/// Empty if unknown.
std::string creation_time(const std::string& path) {
  struct statx found {};
  if (!keeps_creation_times(path) || ::statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME, &found) != 0 ||
      (found.stx_mask & STATX_BTIME) == 0) {
    return {};
  }
  return std::to_string(found.stx_btime.tv_sec) + " " + std::to_string(found.stx_btime.tv_nsec);
}

std::string host_and_path(const std::string& directory) {
  utsname host{};
  ::uname(&host);
  std::error_code unknown;
  return std::string(host.nodename) + ":" + std::filesystem::canonical(directory, unknown).string();
}

std::string line_of(const copied_logs& logs) {
  if (logs.groups.empty()) return "own";
  std::string line = logs.origin == raft::log_origin::put_back ? "put-back" : "moved";
  for (const auto group : logs.groups) line += " " + to_string(group);
  return line;
}

copied_logs copied_logs_in(const std::string& lines) {
  std::istringstream words(lines.substr(0, lines.find('\n')));
  std::string origin;
  words >> origin;
  if (origin == "own") return {};
  copied_logs logs{origin == "put-back" ? raft::log_origin::put_back : raft::log_origin::moved, {}};
  for (std::uint64_t group = 0; words >> group;) logs.groups.emplace(group);
  return logs;
}

raft::expected<copied_logs, status> read_origin(const std::string& directory,
                                                const std::set<raft::group_id>& all) {
  const auto path = directory + "/origin";
  if (::access(path.c_str(), F_OK) != 0 && errno == ENOENT) return copied_logs{};
  const auto noted = read_file(path);
  if (!noted) return raft::unexpected(noted.error());
  const auto created = creation_time(path);
  if (created.empty() || noted->starts_with('\n') || noted->starts_with(created + "\n")) {
    return copied_logs_in(noted->substr(noted->find('\n') + 1));
  }
  const bool is_in_place = noted->ends_with("\n" + host_and_path(directory) + "\n");
  return copied_logs{is_in_place ? raft::log_origin::put_back : raft::log_origin::moved, all};
}

}  // namespace

raft::expected<copied_logs, status> find_copied_logs(const std::string& directory,
                                                     const std::set<raft::group_id>& all) {
  auto found = read_origin(directory, all);
  // Deleted before the result is recorded: it must never remain to accept a later copy.
  if (::unlink((directory + "/accept-copy").c_str()) == 0) found = copied_logs{};
  if (!found) return found;
  if (auto noted = note_copied_logs(directory, *found); !noted.ok()) return raft::unexpected(noted);
  return found;
}

status note_copied_logs(const std::string& directory, const copied_logs& logs) {
  const auto path = directory + "/origin";
  const auto next = replacement_of(path);
  const open_file created(::open(next.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0640));
  if (!created.valid()) return system_failure("create", next);
  return replace_file(
      path, creation_time(next) + "\n" + line_of(logs) + "\n" + host_and_path(directory) + "\n");
}

}  // namespace troupe::persistence
