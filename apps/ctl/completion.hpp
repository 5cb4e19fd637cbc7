// completion: generates shell completion scripts for troupectl. Independent of what commands do.
#pragma once

#include <string>

#include "apps/ctl/command_tree.hpp"

namespace troupe::apps {

std::string bash_completion(const described_command& program);
std::string zsh_completion(const described_command& program);
std::string fish_completion(const described_command& program);

}  // namespace troupe::apps
