#include "apps/ctl/starter/project_folder.hpp"

#include <cerrno>
#include <cstdio>
#include <system_error>

namespace troupe::apps {
namespace {

/// Adds the path to `created` as soon as the file exists. Throws std::system_error.
void create_project_file(const std::filesystem::path& path, std::string_view content,
                         std::vector<std::filesystem::path>& created) {
  // With "x", this fails if another process has put a file or a link there in the meantime.
  std::FILE* const file = std::fopen(path.c_str(), "wx");
  if (file == nullptr) throw std::system_error(errno, std::generic_category());
  created.push_back(path);
  const bool is_written = std::fwrite(content.data(), 1, content.size(), file) == content.size();
  if (std::fclose(file) != 0 || !is_written) {
    throw std::system_error(errno, std::generic_category());
  }
}

/// Empty if the folder can take a project.
std::string obstacle_to_project(const std::filesystem::path& folder) {
  const auto status = std::filesystem::symlink_status(folder);
  if (!exists(status)) return "";
  if (is_symlink(status)) return "is a symbolic link";
  if (!is_directory(status)) return "is not a folder";
  return std::filesystem::is_empty(folder) ? "" : "is not empty";
}

}  // namespace

raft::expected<std::string, std::string> write_project(std::filesystem::path folder,
                                                       const std::vector<starter_file>& files) {
  // The system would follow the link in "link/" and "link/.".
  while (folder.has_relative_path() && folder.has_parent_path() &&
         (!folder.has_filename() || folder.filename() == ".")) {
    folder = folder.parent_path();
  }
  const auto name = '"' + folder.string() + '"';
  std::vector<std::filesystem::path> created;
  try {
    if (const auto obstacle = obstacle_to_project(folder); !obstacle.empty()) {
      return raft::unexpected(name + ' ' + obstacle + "; name a new or empty folder");
    }
    if (std::filesystem::create_directory(folder)) created.push_back(folder);
    for (const auto& file : files) create_project_file(folder / file.name, file.content, created);
    return std::filesystem::canonical(folder).string();
  } catch (const std::system_error& failed) {
    std::error_code ignored;
    for (; !created.empty(); created.pop_back()) std::filesystem::remove(created.back(), ignored);
    return raft::unexpected("cannot create a project in " + name + ": " + failed.code().message());
  }
}

}  // namespace troupe::apps
