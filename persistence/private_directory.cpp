#include "persistence/private_directory.hpp"

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>

#include "persistence/durable_file.hpp"

namespace troupe::persistence {

std::error_code create_private_directories(const std::string& path) {
  if (::mkdir(path.c_str(), 0750) == 0) return {};
  if (errno == ENOENT && parent_of(path) != path) {
    if (const auto failed = create_private_directories(parent_of(path))) return failed;
    if (::mkdir(path.c_str(), 0750) == 0) return {};
  }
  const std::error_code why(errno, std::generic_category());
  std::error_code ignored;
  return std::filesystem::is_directory(path, ignored) ? std::error_code() : why;
}

status make_private(const std::string& directory) {
  struct stat found {};
  if (::stat(directory.c_str(), &found) != 0 || (found.st_mode & S_IRWXO) == 0) return {};
  if (::chmod(directory.c_str(), found.st_mode & ~mode_t{S_IFMT | S_IRWXO}) == 0) return {};
  return system_failure("chmod o-rwx", directory);
}

}  // namespace troupe::persistence
