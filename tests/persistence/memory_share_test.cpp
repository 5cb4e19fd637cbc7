// Memory limits, read from fake /proc and cgroup file trees.
#include "persistence/memory_share.hpp"

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>

#include "scratch_directory.hpp"

namespace memory_share_test {

using namespace troupe::persistence;

namespace {

constexpr std::uint64_t machine = 8'000'000ULL << 10U;

class system_files {
 public:
  system_files() { put("/proc/meminfo", "MemTotal:        8000000 kB\nMemFree:  1000 kB\n"); }

  void put(const std::string& path, const std::string& text) const {
    const std::filesystem::path file = root() + path;
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << text;
  }
  [[nodiscard]] std::string root() const { return directory_.path(); }

 private:
  scratch_directory directory_;
};

}  // namespace

TEST_CASE("without a limit the machine's memory counts, and clients get a quarter") {
  const system_files files;
  files.put("/proc/self/cgroup", "0::/\n");
  CHECK(memory_limit(files.root()) == machine);
  CHECK(client_memory_share(files.root()) == machine / 4);
}

TEST_CASE("a cgroup v2 memory limit applies, including an ancestor's") {
  const system_files files;
  files.put("/proc/self/cgroup", "0::/system.slice/troupe.service\n");
  files.put("/sys/fs/cgroup/system.slice/troupe.service/memory.max", "max\n");
  CHECK(memory_limit(files.root()) == machine);
  files.put("/sys/fs/cgroup/system.slice/memory.max", "1073741824\n");
  CHECK(memory_limit(files.root()) == 1073741824);
  files.put("/sys/fs/cgroup/system.slice/troupe.service/memory.max", "536870912\n");
  CHECK(memory_limit(files.root()) == 536870912);
}

TEST_CASE("a cgroup v1 memory limit applies") {
  const system_files files;
  files.put("/proc/self/cgroup", "5:cpu,cpuacct:/a\n4:memory:/a/b\n1:name=systemd:/\n0::/\n");
  files.put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
  CHECK(memory_limit(files.root()) == machine);
  files.put("/sys/fs/cgroup/memory/a/b/memory.limit_in_bytes", "536870912\n");
  CHECK(memory_limit(files.root()) == 536870912);
}

TEST_CASE("in a container that sees only its own cgroups, the limit is at their root") {
  const system_files files;
  files.put("/proc/self/cgroup", "4:memory:/docker/0123456789ab\n");
  files.put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "536870912\n");
  CHECK(memory_limit(files.root()) == 536870912);
}

TEST_CASE("clients get a default share if the limit is unknown") {
  const system_files files;
  CHECK(memory_limit(files.root() + "/nothing") == 0);
  CHECK(client_memory_share(files.root() + "/nothing") > 0);
}

}  // namespace memory_share_test
