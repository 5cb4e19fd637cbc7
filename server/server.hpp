// server: a whole node as a program: settings from flags, environment and file, logs, HTTP, gRPC,
// metrics, the console and an orderly stop, with groups of your own beside the key-value store and
// those of Nacos. trouped is such a program. Knows nothing of what your processors do.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "groups/processor.hpp"
#include "groups/text_form.hpp"

namespace troupe {

class node;

class server {
 public:
  /// Makes the group `name` on a node that has just been opened.
  using group_maker = std::function<error(node& on, const std::string& name)>;

  /// With a `form`, administrators can call the group from troupectl and the console.
  server& add(std::shared_ptr<processor> p, std::optional<text_form> form = {});
  /// For a group that is made in another way, as by add_actor_processor().
  server& add(std::string name, group_maker make, std::optional<text_form> form = {});
  /// Declares the versions that a group's processor supports, 1 to 1 unless declared. A version
  /// becomes active, as command::version, once all nodes support it (docs/processors.md). run()
  /// fails if the range is empty or no such group is added.
  server& versions(std::string group, std::uint32_t lowest, std::uint32_t highest);

  /// Serves until SIGTERM or SIGINT, and returns the exit code (docs/operating.md). Call it once,
  /// before the program starts a thread: one that is older would be given those signals.
  [[nodiscard]] int run(int argc, const char* const* argv) const;

 private:
  std::vector<std::pair<std::string, group_maker>> groups_;
  std::map<std::string, text_form> forms_;
  std::map<std::string, std::pair<std::uint32_t, std::uint32_t>> versions_;
};

}  // namespace troupe
