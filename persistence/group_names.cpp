#include "persistence/group_names.hpp"

#include <fcntl.h>

#include <sstream>
#include <utility>

#include "codec/unnamed_group.hpp"
#include "persistence/durable_file.hpp"
#include "persistence/open_file.hpp"

namespace troupe::persistence {

group_names::group_names(std::string path) : path_(std::move(path)) {
  const auto text = read_file(path_);
  if (!text) return;
  may_be_torn_ = !text->empty() && text->back() != '\n';
  std::istringstream lines(*text);
  for (std::string name; std::getline(lines, name);) {
    if (codec::is_valid_group_name(name)) names_.emplace(codec::group_id_of(name), name);
  }
}

status group_names::record(const std::string& name) {
  if (!names_.emplace(codec::group_id_of(name), name).second) return {};
  const open_file file(::open(path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640));
  if (!file.valid()) return system_failure("open", path_);
  auto written = file.write((may_be_torn_ ? "\n" : "") + name + "\n", path_);
  may_be_torn_ = !written.ok();
  return written;
}

std::string group_names::name_of(raft::group_id group) const {
  const auto found = names_.find(group);
  return found == names_.end() ? codec::unnamed_group(group) : found->second;
}

}  // namespace troupe::persistence
