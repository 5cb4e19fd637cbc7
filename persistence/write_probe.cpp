#include "persistence/write_probe.hpp"

#include <fcntl.h>
#include <unistd.h>

#include "persistence/durable_file.hpp"
#include "persistence/open_file.hpp"

namespace troupe::persistence {

status probe_write(const std::string& directory) {
  constexpr std::size_t probe_bytes = 4'096;
  // Without a name, so that a tool that copies the directory never sees a file come and go.
  open_file file(::open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
  if (!file.valid()) {  // not every file system supports that
    const auto path = directory + "/probe";
    file = open_file(::open(path.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
    if (!file.valid() || ::unlink(path.c_str()) != 0) {
      return system_failure("create a file in", directory);
    }
  }
  auto written = file.write(std::string(probe_bytes, 'p'), directory);
  if (!written.ok() || ::fdatasync(file.number()) == 0) return written;
  return system_failure("sync a file in", directory);
}

}  // namespace troupe::persistence
