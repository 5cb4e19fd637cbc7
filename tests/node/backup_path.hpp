// backup_path: the name of a backup file that is deleted when the test ends.
#pragma once

#include <unistd.h>

#include <filesystem>
#include <string>

namespace troupe::testing {

struct backup_path {
  backup_path() = default;
  backup_path(const backup_path&) = delete;
  backup_path& operator=(const backup_path&) = delete;
  ~backup_path() {
    std::filesystem::remove(path);
    std::filesystem::remove(incomplete_path);
  }
  const std::string path = "/tmp/troupe-recovery-" + std::to_string(getpid()) + ".backup";
  const std::string incomplete_path = path + ".incomplete";
};

}  // namespace troupe::testing
