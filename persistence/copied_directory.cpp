#include "persistence/copied_directory.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <fstream>

#include "persistence/durable_file.hpp"

namespace troupe::persistence {

/// The lock file holds the time of its own creation, which no tool that copies files can carry
/// over.
bool notice_copy(const std::string& directory) {
  const auto path = directory + "/lock";
  struct statx found {};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME, &found) != 0 ||
      (found.stx_mask & STATX_BTIME) == 0) {
    return false;
  }
  const auto created =
      std::to_string(found.stx_btime.tv_sec) + " " + std::to_string(found.stx_btime.tv_nsec) + "\n";
  const auto noted = read_file(path);
  if (!noted || *noted == created) return false;
  std::ofstream(path) << created;
  return !noted->empty();
}

}  // namespace troupe::persistence
