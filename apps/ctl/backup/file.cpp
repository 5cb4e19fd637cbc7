#include "apps/ctl/backup/file.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <memory>
#include <system_error>

#include "backup/rules/backup_contents.hpp"

namespace troupe::apps {
namespace {

outcome sync_name_of(const std::string& file) {
  const auto directory = std::filesystem::path(file).parent_path() / ".";
  const int number = ::open(directory.c_str(), O_RDONLY | O_CLOEXEC);
  // Some directories are write-only, and some file systems cannot sync a directory.
  if (number < 0) return errno == EACCES ? outcome() : file_fails(file, "cannot be synced");
  auto done =
      ::fsync(number) == 0 || errno == EINVAL ? outcome() : file_fails(file, "cannot be synced");
  ::close(number);
  return done;
}

}  // namespace

raft::unexpected<failure> backup_fails(int exit_code, std::string why) {
  return raft::unexpected<failure>({exit_code, std::move(why), false});
}

raft::unexpected<failure> file_fails(const std::string& name, const char* what) {
  const auto reason = std::system_category().message(errno);
  return backup_fails(exit_refused, name + " " + what + ": " + reason);
}

locked_path::~locked_path() {
  if (number_ >= 0) ::close(number_);
}

outcome locked_path::open(const std::string& path, int flags) {
  // A backup contains password hashes and configurations.
  number_ = ::open(path.c_str(), flags | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (number_ < 0) return file_fails(path, "cannot be opened");
  // Back up even on a file system that does not support locks.
  const bool is_locked = ::flock(number_, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  // The last holder may have renamed the file between our open and our lock.
  struct stat opened {};
  struct stat named {};
  if (is_locked || ::fstat(number_, &opened) != 0 || ::stat(path.c_str(), &named) != 0 ||
      opened.st_ino != named.st_ino) {
    return backup_fails(exit_refused, "another troupectl backup is writing to " + path);
  }
  return {};
}

backup_file::backup_file(std::string name)
    : name_(std::move(name)), temporary_(name_ + std::string(unfinished_ending)) {}

backup_file::~backup_file() {
  if (is_unfinished_) ::unlink(temporary_.c_str());
}

outcome backup_file::open() {
  if (is_output() && ::isatty(STDOUT_FILENO) == 1) {
    return backup_fails(exit_usage, "standard output is a terminal: name a file, or redirect it");
  }
  if (is_output()) return {};
  struct stat found {};
  if (::stat(name_.c_str(), &found) == 0 && S_ISDIR(found.st_mode)) {
    return backup_fails(exit_refused, name_ + " is a directory: name a file, or add --keep");
  }
  // The rename would replace a device, a pipe or a link such as /dev/stdout.
  if (::lstat(name_.c_str(), &found) == 0 && !S_ISREG(found.st_mode)) {
    return backup_fails(exit_refused, name_ + " is not a regular file: use \"backup - > FILE\"");
  }
  if (auto opened = file_.open(temporary_, O_WRONLY | O_CREAT | O_NOFOLLOW); !opened) return opened;
  is_unfinished_ = true;
  return ::ftruncate(file_.number(), 0) == 0 ? outcome() : file_fails(name_, "cannot be written");
}

std::string backup_file::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const auto written =
        ::write(is_output() ? STDOUT_FILENO : file_.number(), bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) {
      return outcome(file_fails(name_, "cannot be written")).error().message;
    }
    bytes.remove_prefix(written < 0 ? 0 : static_cast<std::size_t>(written));
  }
  return {};
}

bool backup_file::cut_to(std::uint64_t bytes) {
  const auto end = static_cast<off_t>(bytes);
  return !is_output() && ::ftruncate(file_.number(), end) == 0 &&
         ::lseek(file_.number(), end, SEEK_SET) == end;
}

outcome backup_file::keep(bool is_complete) {
  if (is_output()) return {};
  if (!is_complete) name_ += groups::incomplete_ending;
  if (::fsync(file_.number()) != 0) return file_fails(name_, "cannot be written");
  if (const auto read = groups_in(temporary_); !read) {
    return backup_fails(exit_refused,
                        name_ + " failed verification and was discarded: " + read.error());
  }
  if (std::rename(temporary_.c_str(), name_.c_str()) != 0) {
    return file_fails(name_, "cannot be written");
  }
  is_unfinished_ = false;
  return sync_name_of(name_);
}

codec::backup_reader read_backup(const std::string& path) {
  return codec::backup_reader(
      [file = std::make_shared<std::ifstream>(path, std::ios::binary)](std::size_t bytes) {
        std::string piece(bytes, '\0');
        file->read(piece.data(), static_cast<std::streamsize>(bytes));
        piece.resize(static_cast<std::size_t>(file->gcount()));
        return piece;
      });
}

raft::expected<std::vector<saved_group>, std::string> groups_in(const std::string& path) {
  auto reader = read_backup(path);
  const auto head = reader.begin();
  if (!head) return raft::unexpected(head.error());
  std::vector<saved_group> found;
  for (;;) {
    const auto group = reader.next_group();
    if (!group) return raft::unexpected(group.error());
    if (!*group) return found;
    for (bool has_more = true; has_more;) {
      const auto more = reader.next_records([](const auto&) {});
      if (!more) return raft::unexpected(more.error());
      has_more = *more;
    }
    found.push_back({**group, reader.sum().records(), reader.sum().hash()});
    found.back().is_of_kind = codec::is_of_kind(head->apps, (*group)->name);
  }
}

}  // namespace troupe::apps
