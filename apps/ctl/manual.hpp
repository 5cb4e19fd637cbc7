// manual: generates the man pages of troupectl and trouped. Independent of what commands and
// settings do.
#pragma once

#include <string>

#include "apps/ctl/command_tree.hpp"

namespace troupe::apps {

/// Uses man(7) macros. `version` appears in the footer.
std::string manual_page(const described_command& program, const std::string& version);

/// The page of trouped, generated from its settings table.
std::string server_manual_page(const std::string& version);

/// "kv put [OPTIONS] KEY [VALUE]".
std::string usage_of(const described_command& which);

}  // namespace troupe::apps
