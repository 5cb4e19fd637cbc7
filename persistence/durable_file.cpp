// durable_file: see the header.
#include "persistence/durable_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <system_error>

#include "persistence/open_file.hpp"

namespace troupe::persistence {
namespace {

status write_synced(const std::string& path, std::string_view content) {
  const open_file file(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640));
  if (!file.valid()) {
    return system_failure("create", path);
  }
  if (auto written = file.write(content, path); !written.ok()) {
    return written;
  }
  return ::fsync(file.number()) == 0 ? status() : system_failure("sync", path);
}

status_code code_of_errno(int error) {
  switch (error) {
    case ENOSPC:
    case EDQUOT:
      return status_code::no_space;
    case EMFILE:
    case ENFILE:
    case ENOMEM:
      return status_code::lacking;
    default:
      return status_code::io_error;
  }
}

}  // namespace

status system_failure(std::string_view doing, const std::string& path) {
  const int error = errno;
  return {code_of_errno(error),
          std::string(doing) + " " + path + ": " + std::system_category().message(error)};
}

std::string parent_of(const std::string& path) {
  const auto last = path.find_last_not_of('/');
  const auto slash = last == std::string::npos ? last : path.find_last_of('/', last);
  if (slash == std::string::npos) {
    return path.starts_with('/') ? "/" : ".";
  }
  const auto end = path.find_last_not_of('/', slash);
  return end == std::string::npos ? "/" : path.substr(0, end + 1);
}

status sync_directory(const std::string& path) {
  const open_file directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory.valid()) {
    return system_failure("open directory", path);
  }
  return ::fsync(directory.number()) == 0 ? status() : system_failure("sync directory", path);
}

std::string replacement_of(const std::string& path) {
  return path + ".new";
}

status replace_file(const std::string& path, std::string_view content) {
  const std::string temporary = replacement_of(path);
  if (auto written = write_synced(temporary, content); !written.ok()) {
    return written;
  }
  if (::rename(temporary.c_str(), path.c_str()) != 0) {
    return system_failure("rename to", path);
  }
  return sync_directory(parent_of(path));
}

status write_transient_file(const std::string& path, std::string_view content) {
  const open_file file(::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640));
  return file.valid() ? file.write(content, path) : system_failure("create", path);
}

status rename_directory(const std::string& from, const std::string& to) {
  if (auto synced = sync_directory(from); !synced.ok()) {
    return synced;
  }
  if (::rename(from.c_str(), to.c_str()) != 0) {
    return system_failure("rename to", to);
  }
  return sync_directory(parent_of(to));
}

raft::expected<std::string, status> read_file(const std::string& path) {
  const open_file file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.valid()) {
    return raft::unexpected(system_failure("open", path));
  }
  std::string content;
  char part[4096];
  for (;;) {
    const auto got = ::read(file.number(), part, sizeof part);
    if (got == 0) {
      return content;
    }
    if (got < 0 && errno != EINTR) {
      return raft::unexpected(system_failure("read", path));
    }
    content.append(part, got < 0 ? 0 : static_cast<std::size_t>(got));
  }
}

}  // namespace troupe::persistence
