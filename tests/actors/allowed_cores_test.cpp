// CPU quotas, read from fake cgroup file trees.
#include "actors/allowed_cores.hpp"

#include <sched.h>

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>
#include <thread>

#include "tests/persistence/scratch_directory.hpp"

namespace allowed_cores_test {

using namespace troupe::actors;

namespace {

class system_files {
 public:
  void put(const std::string& path, const std::string& text) const {
    const std::filesystem::path file = root() + path;
    std::filesystem::create_directories(file.parent_path());
    std::ofstream(file) << text;
  }
  [[nodiscard]] std::string root() const { return directory_.path(); }

 private:
  troupe::persistence::scratch_directory directory_;
};

}  // namespace

TEST_CASE("without a quota all cores in the affinity mask count") {
  const system_files files;
  CHECK_FALSE(core_quota(files.root()));
  files.put("/proc/self/cgroup", "0::/\n");
  files.put("/sys/fs/cgroup/cpu.max", "max 100000\n");
  CHECK_FALSE(core_quota(files.root()));
  cpu_set_t mask{};
  REQUIRE(sched_getaffinity(0, sizeof mask, &mask) == 0);
  CHECK(allowed_cores(files.root()) == static_cast<std::size_t>(CPU_COUNT(&mask)));
  std::size_t when_pinned = 0;
  std::thread([&] {
    CPU_ZERO(&mask);
    CPU_SET(sched_getcpu(), &mask);
    if (sched_setaffinity(0, sizeof mask, &mask) == 0) when_pinned = allowed_cores(files.root());
  }).join();
  CHECK(when_pinned == 1);
}

TEST_CASE("a cgroup v2 CPU quota applies, including an ancestor's") {
  const system_files files;
  files.put("/proc/self/cgroup", "0::/system.slice/troupe.service\n");
  files.put("/sys/fs/cgroup/system.slice/troupe.service/cpu.max", "150000 100000\n");
  CHECK(core_quota(files.root()) == 1.5);
  files.put("/sys/fs/cgroup/system.slice/cpu.max", "50000 100000\n");
  CHECK(core_quota(files.root()) == 0.5);
  CHECK(allowed_cores(files.root()) == 1);
}

TEST_CASE("a cgroup v1 CPU quota applies, also in a container that sees only its own subtree") {
  const system_files files;
  files.put("/proc/self/cgroup", "5:cpu,cpuacct:/docker/1f\n4:memory:/docker/1f\n0::/\n");
  files.put("/sys/fs/cgroup/cpu/cpu.cfs_period_us", "50000\n");
  files.put("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
  CHECK_FALSE(core_quota(files.root()));
  files.put("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "50000\n");
  CHECK(core_quota(files.root()) == 1);
  CHECK(allowed_cores(files.root()) == 1);
}

}  // namespace allowed_cores_test
