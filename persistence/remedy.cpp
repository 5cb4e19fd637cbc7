// remedy: see the header.
#include "persistence/remedy.hpp"

#include <string>

#include "persistence/wording.hpp"

namespace troupe::persistence {
namespace {

std::string remedy_for(status_code code) {
  switch (code) {
    case status_code::corrupt:
      // A node that cannot read its data cannot know whether any other node has it.
      if (!server_wording::is_on()) {
        return "keep this directory, which may be the only copy. If the other nodes have all data, "
               "open this node with an empty directory, and call node::replace_node() on another";
      }
      return "keep this directory, which may be the only copy. If the cluster has other nodes, "
             "troupectl doctor checks whether they have all data, see \"Replace a disk\" in "
             "docs/how-to/nodes.md. If not, restore a backup into a new directory, see "
             "docs/how-to/backup.md";
    case status_code::io_error:
      return "check the disk for errors, its free space and quota, and the permissions of the "
             "directory, then restart";
    case status_code::no_space:
      return "free disk space and restart: nothing is lost";
    case status_code::lacking:
      return "free memory or raise the open file limit, then restart: nothing is lost";
    default:
      return {};  // the message is sufficient
  }
}

}  // namespace

std::string with_remedy(const status& failure) {
  const auto remedy = remedy_for(failure.code());
  return remedy.empty() ? failure.message() : failure.message() + "; " + remedy;
}

}  // namespace troupe::persistence
