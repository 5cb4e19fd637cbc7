// project_folder: writes a new project without replacing anything. Independent of its contents.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "apps/ctl/starter/files.hpp"
#include "raft/expected.hpp"

namespace troupe::apps {

/// Returns the folder's absolute path. The folder must be missing or empty, and not a symbolic
/// link. After an error, everything that this call has created is removed.
raft::expected<std::string, std::string> write_project(std::filesystem::path folder,
                                                       const std::vector<starter_file>& files);

}  // namespace troupe::apps
