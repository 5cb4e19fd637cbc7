// growth_watch: keeps the node's growth_table up to date: it measures the groups that grow on a
// filling disk, sends its stops to the other nodes, which may lead those groups, and saves the
// growth for the next start. Independent of the rule (actors/growth_rules.hpp).
// growth_watch.cpp has the bytes.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "groups/tables/neighbours.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// Each group's id and growth. Stored, and sent behind the sender's id: do not change.
std::string encode_growth(const actors::growth_table::bytes_by_group& groups);
std::optional<actors::growth_table::bytes_by_group> decode_growth(std::string_view bytes);

class growth_watch {
 public:
  /// Loads what was saved at `path`, and begins to receive the other nodes' stops. With an empty
  /// path, nothing is saved.
  growth_watch(caf::actor_system& system, node_parts node, std::shared_ptr<neighbours> others,
               std::string path);

  /// Call it every second, and after each new stop. Blocks.
  void run(clock::time_point now);

 private:
  void announce(const actors::growth_table::bytes_by_group& stopped);
  void save();

  node_parts node_;
  std::shared_ptr<neighbours> others_;
  std::string path_;
  std::string saved_;
  actors::growth_table::bytes_by_group stopped_;  ///< at the last run
  bool has_announced_ = false;                    ///< the others may still hold a stop
  clock::time_point started_at_;
};

}  // namespace troupe::groups
