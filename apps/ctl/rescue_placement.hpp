// rescue_placement: the part of troupectl rescue that applies when placement is enabled: which
// groups exist, and the steps that bring the directory up to date. Independent of Raft logs.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "apps/ctl/commands.hpp"

namespace troupe::apps {

using node_numbers = std::set<std::uint64_t>;

/// "2, 3"
std::string nodes_text(const node_numbers& nodes);

struct placement_choices {
  bool adopts = false;
  bool recreates = false;
};

struct placement_remains {
  bool is_enabled = false;
  node_numbers reached{};
  node_numbers lost{};  ///< those of recreated shards, and those that an earlier run gave up
  std::map<std::string, node_numbers> groups{};  ///< to be rescued if necessary, with their nodes
  // Groups that the directory does not know.
  std::vector<std::string> adopted{};
  std::vector<std::string> unknown{};
  // Shards without survivors.
  std::vector<std::string> recreated{};
  std::vector<std::string> abandoned{};
  bool is_paused = false;

  /// Even if no group needs a rescue.
  [[nodiscard]] bool needs_reset() const {
    return !adopted.empty() || !recreated.empty() || (!lost.empty() && abandoned.empty());
  }
  friend bool operator==(const placement_remains&, const placement_remains&) = default;
};

/// From the first of the running `endpoints` that knows placement to be enabled.
raft::expected<placement_remains, failure> ask_for_remains(
    const session& s, const std::vector<std::string>& endpoints, const placement_choices& chosen);

/// Prints what happens to unknown groups and to recreated shards.
void warn_of_remains(const placement_remains& remains);
/// The error for the abandoned shards.
outcome without_survivors(const placement_remains& remains);

/// Needs a directory with a quorum.
outcome pause_for_rescue(session& s, const node_numbers& lost);
/// Records the groups' actual members, and removes the `lost` nodes.
outcome reset_after_rescue(session& s, const placement_remains& remains, const node_numbers& lost);

}  // namespace troupe::apps
