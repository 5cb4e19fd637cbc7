// instructions: the commands that install, run and test a new project. They come from its README,
// so that the two cannot differ. Independent of the project's language.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::apps {

struct instruction {
  std::string title;
  std::vector<std::string> commands;
};

/// One for each `sh` block, with the heading above it as the title.
std::vector<instruction> instructions_in(std::string_view readme);

/// The command that sets PACKAGES to `folder`. Fails unless each `"$PACKAGES"/PATTERN` in `install`
/// matches exactly one file there, and that file belongs to this release.
raft::expected<std::string, std::string> command_for_packages(const std::string& folder,
                                                              const instruction& install);

/// The command that makes CMake and the shell use the installation in `prefix`, if there is one.
raft::expected<std::string, std::string> command_for_prefix(const std::string& prefix);

}  // namespace troupe::apps
