// data_directory: see the header. The identity file is text, one `key=value` a line, in this order:
// format, cluster, node, birth, incarnation, and the checksum of the lines before it. On disk: do
// not change.
#include "persistence/data_directory.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <filesystem>
#include <optional>
#include <random>
#include <string_view>
#include <system_error>
#include <utility>

#include "codec/cluster_name.hpp"
#include "persistence/durable_file.hpp"
#include "persistence/private_directory.hpp"
#include "persistence/sealed_record.hpp"
#include "persistence/wording.hpp"

namespace troupe::persistence {
namespace {

using raft::unexpected;

constexpr std::string_view first_line =
    "# troupe data directory, written at each start; do not edit\n";

struct identity {
  std::uint64_t format = data_format_version;
  std::string cluster;
  std::uint64_t node = 0;
  std::uint64_t birth = 0;
  std::uint64_t incarnation = 0;
};

constexpr std::uint64_t format_of(codec::group_level level) {
  return data_format_version + static_cast<std::uint64_t>(level);
}

std::string encode(const identity& id) {
  std::string text(first_line);
  text += "format=" + std::to_string(id.format) + "\n";
  text += "cluster=" + id.cluster + "\n";
  text += "node=" + std::to_string(id.node) + "\n";
  text += "birth=" + std::to_string(id.birth) + "\n";
  text += "incarnation=" + std::to_string(id.incarnation) + "\n";
  return text + "checksum=" + checksum_text(text) + "\n";
}

/// The value of the next line when its key is `key`; moves `text` behind the line.
std::optional<std::string_view> take_line(std::string_view& text, std::string_view key) {
  const auto end = text.find('\n');
  if (end == std::string_view::npos || !text.starts_with(key) || text.size() <= key.size() ||
      text[key.size()] != '=') {
    return std::nullopt;
  }
  const auto value = text.substr(key.size() + 1, end - key.size() - 1);
  text.remove_prefix(end + 1);
  return value;
}

bool take_number(std::string_view& text, std::string_view key, std::uint64_t& number) {
  const auto value = take_line(text, key);
  if (!value || value->empty()) {
    return false;
  }
  const auto end = value->data() + value->size();
  const auto parsed = std::from_chars(value->data(), end, number);
  return parsed.ec == std::errc() && parsed.ptr == end;
}

/// The version alone, so that a file of a later format is told apart from a damaged one.
std::optional<std::uint64_t> decode_format(std::string_view text) {
  std::uint64_t format = 0;
  if (!text.starts_with(first_line)) {
    return std::nullopt;
  }
  text.remove_prefix(first_line.size());
  return take_number(text, "format", format) ? std::optional(format) : std::nullopt;
}

std::optional<identity> decode(std::string_view whole) {
  if (!whole.starts_with(first_line)) {
    return std::nullopt;
  }
  identity id;
  auto text = whole.substr(first_line.size());
  if (!take_number(text, "format", id.format)) {
    return std::nullopt;
  }
  const auto cluster = take_line(text, "cluster");
  if (!cluster || !take_number(text, "node", id.node) || !take_number(text, "birth", id.birth) ||
      !take_number(text, "incarnation", id.incarnation)) {
    return std::nullopt;
  }
  id.cluster = *cluster;
  const auto guarded = whole.substr(0, whole.size() - text.size());
  const auto checksum = take_line(text, "checksum");
  if (!checksum || !text.empty() || *checksum != checksum_text(guarded)) {
    return std::nullopt;
  }
  return id;
}

/// mkdir -p; the parents of what was created are synced, or a power loss could undo it.
status create_directories(const std::string& path) {
  if (::mkdir(path.c_str(), 0750) == 0) {
    return sync_directory(parent_of(path));
  }
  if (errno == EEXIST) {
    struct stat found {};
    if (::stat(path.c_str(), &found) == 0 && S_ISDIR(found.st_mode)) {
      return {};
    }
    errno = ENOTDIR;
  }
  if (errno != ENOENT) {
    return system_failure("create data directory", path);
  }
  if (auto made = create_directories(parent_of(path)); !made.ok()) {
    return made;
  }
  // Another node that starts below the same parent may have created it meanwhile.
  const bool exists = ::mkdir(path.c_str(), 0750) == 0 || errno == EEXIST;
  return exists ? sync_directory(parent_of(path)) : system_failure("create data directory", path);
}

std::string another_directory() {
  return "give another " + worded("--data-dir", "node_options::data_directory");
}

raft::expected<open_file, status> lock(const std::string& directory) {
  const std::string path = directory + "/lock";
  open_file file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0640));
  if (!file.valid()) {
    return unexpected(system_failure("open lock file", path));
  }
  // flock dies with the process, so a crash leaves nothing to clean up.
  if (::flock(file.number(), LOCK_EX | LOCK_NB) == 0) {
    return file;
  }
  const bool held = errno == EWOULDBLOCK;
  auto failed = system_failure("lock", path);
  return unexpected(
      held ? status(status_code::locked, worded("another trouped uses ", "another node uses ") +
                                             directory + "; stop it or " + another_directory())
           : failed);
}

status check(const identity& found, const data_identity& wanted, const std::string& path) {
  const std::string found_name(codec::without_variant(found.cluster));
  if (found.cluster != wanted.cluster && found_name == codec::without_variant(wanted.cluster)) {
    return {status_code::mismatch,
            path + " belongs to cluster '" + found.cluster + "', but this program runs cluster '" +
                wanted.cluster + "'; start the program that created it, or " + another_directory()};
  }
  if (found.cluster != wanted.cluster) {
    return {status_code::mismatch, path + " belongs to cluster '" + found.cluster +
                                       "', but this node was started for '" + wanted.cluster +
                                       "'; start it with " +
                                       worded("--cluster ", "node_options::cluster = ") +
                                       found_name + " or " + another_directory()};
  }
  if (found.node != wanted.node.value()) {
    return {status_code::mismatch, path + " belongs to node " + std::to_string(found.node) +
                                       ", but this node was started as " + to_string(wanted.node) +
                                       "; start it with " +
                                       worded("--node-id ", "node_options::id = ") +
                                       std::to_string(found.node) + " or " + another_directory()};
  }
  return {};
}

bool exists(const std::string& path) {
  return ::access(path.c_str(), F_OK) == 0;
}

std::uint64_t draw_birth() {
  std::random_device device;
  std::uniform_int_distribution<std::uint64_t> any(1);
  return any(device);
}

/// What a directory without an identity file starts from: only one without data may be new.
raft::expected<identity, status> first_identity(const std::string& directory,
                                                const data_identity& wanted) {
  for (const char* store : {"/log", "/state"}) {
    if (exists(directory + store)) {
      return unexpected(status(status_code::corrupt, directory + "/identity is missing, but " +
                                                         directory + store + " holds data"));
    }
  }
  return identity{data_format_version, wanted.cluster, wanted.node.value(), draw_birth(), 0};
}

raft::expected<identity, status> read_identity(const std::string& directory,
                                               const data_identity& wanted) {
  const std::string path = directory + "/identity";
  if (!exists(path)) {
    return first_identity(directory, wanted);
  }
  auto text = read_file(path);
  if (!text) {
    return unexpected(text.error());
  }
  const auto format = decode_format(*text);
  const bool is_known =
      format && *format >= data_format_version && *format <= format_of(codec::newest_group_level);
  if (format && !is_known) {
    return unexpected(status(status_code::mismatch,
                             path + " has format version " + std::to_string(*format) +
                                 ", this program reads versions " +
                                 std::to_string(data_format_version) + " to " +
                                 std::to_string(format_of(codec::newest_group_level)) +
                                 "; use the program that wrote it or " + another_directory()));
  }
  const auto found = decode(*text);
  if (!found) {
    return unexpected(status(status_code::corrupt, path + " is corrupt"));
  }
  if (auto fits = check(*found, wanted, path); !fits.ok()) {
    return unexpected(std::move(fits));
  }
  return *found;
}

status check_wanted(const data_identity& wanted) {
  const bool printable = wanted.cluster.find_first_of("\r\n") == std::string::npos;
  if (printable && !wanted.node.is_none()) {
    return {};
  }
  return {status_code::mismatch, printable ? "node id 0 is reserved; give another " +
                                                 worded("--node-id", "node_options::id")
                                           : "a cluster name must not contain line breaks"};
}

}  // namespace

raft::expected<std::unique_ptr<data_directory>, status> data_directory::open(
    const std::string& path, const data_identity& wanted) {
  if (auto fine = check_wanted(wanted); !fine.ok()) {
    return unexpected(std::move(fine));
  }
  if (auto made = create_directories(path); !made.ok()) {
    return unexpected(std::move(made));
  }
  auto held = lock(path);
  if (!held) {
    return unexpected(held.error());
  }
  // From here on the object releases the lock on every way out.
  std::unique_ptr<data_directory> directory(new data_directory(path, *std::move(held)));
  auto id = read_identity(path, wanted);
  if (!id) {
    return unexpected(id.error());
  }
  // An earlier release, or a copy, may have left these open to everyone.
  for (const char* folder : {"/log", "/state", "/state.damaged", "/restore"}) {
    if (auto closed = make_private(path + folder); !closed.ok()) {
      return unexpected(std::move(closed));
    }
  }
  ++id->incarnation;
  // Snapshots that were on their way when the last process ended are sent anew.
  std::error_code ignored;
  std::filesystem::remove_all(directory->snapshots_path(), ignored);
  if (auto written = replace_file(path + "/identity", encode(*id)); !written.ok()) {
    return unexpected(std::move(written));
  }
  directory->incarnation_ = id->incarnation;
  directory->birth_ = id->birth;
  directory->whose_ = wanted;
  directory->level_ = static_cast<codec::group_level>(id->format - data_format_version);
  return directory;
}

codec::group_level data_directory::level() const {
  std::lock_guard lock(raising_);
  return level_;
}

status data_directory::raise_level(codec::group_level wanted) {
  std::lock_guard lock(raising_);
  if (wanted <= level_) {
    return {};
  }
  const identity now{format_of(wanted), whose_.cluster, whose_.node.value(), birth_, incarnation_};
  if (auto written = replace_file(path_ + "/identity", encode(now)); !written.ok()) {
    return written;
  }
  level_ = wanted;
  return {};
}

}  // namespace troupe::persistence
