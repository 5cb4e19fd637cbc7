#include "apps/ctl/starter/instructions.hpp"

#include <fnmatch.h>

#include <filesystem>
#include <sstream>

#include "cluster/health/shell_word.hpp"
#include "codec/release.hpp"

namespace troupe::apps {
namespace {

std::vector<std::string> package_patterns(const instruction& install) {
  constexpr std::string_view variable = "\"$PACKAGES\"/";
  std::vector<std::string> patterns;
  for (const auto& line : install.commands) {
    std::istringstream words(line);
    for (std::string word; words >> word;) {
      if (word.starts_with(variable)) patterns.push_back(word.substr(variable.size()));
    }
  }
  return patterns;
}

/// Empty if the folder has the package.
std::string package_problem(const std::string& folder, const std::string& pattern) {
  std::vector<std::string> names;
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    const std::string name = entry.path().filename();
    if (fnmatch(pattern.c_str(), name.c_str(), 0) == 0) names.push_back(name);
  }
  if (names.empty()) return "has no " + pattern + "; ./run package builds it in build/packages";
  if (names.size() > 1) return "has both " + names[0] + " and " + names[1] + "; keep only one";
  const auto version = codec::release_version();
  if (fnmatch(("*[-_]" + version + "[-_.]*").c_str(), names[0].c_str(), 0) == 0) return "";
  return "has " + names[0] + ", but this troupectl writes projects for version " + version;
}

}  // namespace

std::vector<instruction> instructions_in(std::string_view readme) {
  std::vector<instruction> all;
  std::istringstream lines{std::string(readme)};
  std::string heading;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("## ")) heading = line.substr(3);
    if (line != "```sh") continue;
    all.push_back({heading, {}});
    while (std::getline(lines, line) && line != "```") all.back().commands.push_back(line);
  }
  return all;
}

raft::expected<std::string, std::string> command_for_packages(const std::string& folder,
                                                              const instruction& install) {
  const auto subject = "--packages: \"" + folder + "\" ";
  try {
    for (const auto& pattern : package_patterns(install)) {
      const auto problem = package_problem(folder, pattern);
      if (!problem.empty()) return raft::unexpected(subject + problem);
    }
    return "PACKAGES=" + health::shell_word(std::filesystem::canonical(folder));
  } catch (const std::filesystem::filesystem_error& failed) {
    return raft::unexpected(subject + "cannot be read: " + failed.code().message());
  }
}

raft::expected<std::string, std::string> command_for_prefix(const std::string& prefix) {
  const auto subject = "--prefix: \"" + prefix + "\" ";
  try {
    const auto root = std::filesystem::canonical(prefix);
    for (const char* file : {"include/troupe/server.hpp", "bin/troupectl"}) {
      if (std::filesystem::exists(root / file)) continue;
      return raft::unexpected(subject + "has no " + file + "; name the prefix of cmake --install");
    }
    return "export troupe_ROOT=" + health::shell_word(root) +
           " PATH=" + health::shell_word(root / "bin") + ":\"$PATH\"";
  } catch (const std::filesystem::filesystem_error& failed) {
    return raft::unexpected(subject + "cannot be read: " + failed.code().message());
  }
}

}  // namespace troupe::apps
