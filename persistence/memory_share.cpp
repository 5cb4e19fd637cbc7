#include "persistence/memory_share.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <fstream>
#include <limits>

namespace troupe::persistence {
namespace {

constexpr auto unlimited = std::numeric_limits<std::uint64_t>::max();

/// "MemTotal:       24684544 kB"
std::uint64_t memory_of_machine(const std::string& root) {
  std::ifstream file(root + "/proc/meminfo");
  std::string name;
  std::uint64_t kibibytes = 0;
  while (file >> name) {
    if (name == "MemTotal:" && file >> kibibytes) return kibibytes << 10U;
    file.ignore(std::numeric_limits<std::streamsize>::max(), '\n');
  }
  return unlimited;
}

/// Reads a file with one number. "max", a missing file or any other text means no limit.
std::uint64_t limit_in(const std::string& path) {
  std::ifstream file(path);
  std::uint64_t bytes = 0;
  return file >> bytes ? bytes : unlimited;
}

/// The limits of `group` and all its ancestors apply. In a container that sees only its own
/// subtree, `group` may not exist, but the subtree's root does.
std::uint64_t least_limit(const std::string& tree, std::string group, const std::string& file) {
  auto least = limit_in(tree + '/' + file);
  while (group.size() > 1) {
    auto path = tree;
    path.append(group).append("/").append(file);
    least = std::min(least, limit_in(path));
    group.resize(std::min(group.rfind('/'), group.size() - 1));
  }
  return least;
}

bool names_memory(const std::string& controllers) {
  return (',' + controllers + ',').find(",memory,") != std::string::npos;
}

/// Lines are "hierarchy:controllers:group"; version 2 names no controllers (cgroups(7)).
std::uint64_t limit_of_groups(const std::string& root) {
  std::ifstream file(root + "/proc/self/cgroup");
  auto least = unlimited;
  std::string hierarchy;
  std::string controllers;
  std::string group;
  while (std::getline(file, hierarchy, ':') && std::getline(file, controllers, ':') &&
         std::getline(file, group)) {
    if (controllers.empty()) {
      least = std::min(least, least_limit(root + "/sys/fs/cgroup", group, "memory.max"));
    } else if (names_memory(controllers)) {
      least = std::min(least,
                       least_limit(root + "/sys/fs/cgroup/memory", group, "memory.limit_in_bytes"));
    }
  }
  return least;
}

std::uint64_t limit_of_address_space() {
  rlimit limit{};
  const bool has_one = ::getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
  return has_one ? limit.rlim_cur : unlimited;
}

}  // namespace

std::uint64_t memory_limit(const std::string& root) {
  const auto least =
      std::min({memory_of_machine(root), limit_of_groups(root), limit_of_address_space()});
  return least == unlimited ? 0 : least;
}

std::uint64_t client_memory_share(const std::string& root) {
  constexpr std::uint64_t default_share = 256U << 20U;
  const auto all = memory_limit(root);
  return all == 0 ? default_share : all / 4;
}

std::uint64_t batch_memory_share() {
  const auto all = memory_limit();
  return all == 0 ? unlimited : all / 4;
}

}  // namespace troupe::persistence
