#include "persistence/control_groups.hpp"

#include <algorithm>
#include <fstream>

namespace troupe::persistence {
namespace {

bool has_name(const std::string& list, std::string_view name) {
  return (',' + list + ',').find(',' + std::string(name) + ',') != std::string::npos;
}

/// In a container that sees only its own subtree, `group` may not exist, but the subtree's root
/// does.
void add_with_those_above(std::vector<std::string>& all, const std::string& tree,
                          std::string group) {
  for (; group.size() > 1; group.resize(group.rfind('/'))) all.push_back(tree + group);
  all.push_back(tree);
}

}  // namespace

/// Lines are "hierarchy:controllers:group"; version 2 names no controllers (cgroups(7)).
std::vector<std::string> control_groups(std::string_view controller, const std::string& root) {
  const auto mounted = root + "/sys/fs/cgroup";
  std::ifstream file(root + "/proc/self/cgroup");
  std::vector<std::string> all;
  std::string hierarchy;
  std::string controllers;
  std::string group;
  while (std::getline(file, hierarchy, ':') && std::getline(file, controllers, ':') &&
         std::getline(file, group)) {
    if (!group.starts_with('/')) continue;
    if (controllers.empty()) {
      add_with_those_above(all, mounted, group);
    } else if (has_name(controllers, controller)) {
      add_with_those_above(all, mounted + '/' + std::string(controller), group);
    }
  }
  return all;
}

}  // namespace troupe::persistence
