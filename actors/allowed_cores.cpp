#include "actors/allowed_cores.hpp"

#include <sched.h>

#include <algorithm>
#include <cmath>
#include <fstream>
#include <thread>

#include "persistence/control_groups.hpp"

namespace troupe::actors {
namespace {

/// The first number in a file; empty if there is none, as for "max".
std::optional<double> number_in(std::istream& file) {
  double number = 0;
  return file >> number ? std::optional(number) : std::nullopt;
}

/// The quota is in microseconds per period. cgroup v2 has both in one file, "50000 100000"; in v1,
/// -1 means no limit.
std::optional<double> quota_of(const std::string& group) {
  std::ifstream both(group + "/cpu.max");
  std::ifstream time(group + "/cpu.cfs_quota_us");
  std::ifstream length(group + "/cpu.cfs_period_us");
  const bool is_new = both.is_open();
  const auto allowed = number_in(is_new ? both : time);
  const auto period = number_in(is_new ? both : length);
  if (!allowed || !period || *allowed <= 0 || *period <= 0) return std::nullopt;
  return *allowed / *period;
}

/// taskset, cpusets and systemd's CPUAffinity restrict this mask. The call fails on a machine with
/// more cores than cpu_set_t holds.
std::size_t schedulable_cores() {
  cpu_set_t mask{};
  if (sched_getaffinity(0, sizeof mask, &mask) == 0) {
    return static_cast<std::size_t>(CPU_COUNT(&mask));
  }
  return std::max(1U, std::thread::hardware_concurrency());
}

}  // namespace

std::optional<double> core_quota(const std::string& root) {
  std::optional<double> least;
  for (const auto& group : persistence::control_groups("cpu", root)) {
    const auto quota = quota_of(group);
    if (quota && (!least || *quota < *least)) least = quota;
  }
  return least;
}

std::size_t allowed_cores(const std::string& root) {
  const auto cores = schedulable_cores();
  const auto quota = core_quota(root);
  if (!quota || *quota >= static_cast<double>(cores)) return cores;
  return static_cast<std::size_t>(std::ceil(*quota));
}

}  // namespace troupe::actors
