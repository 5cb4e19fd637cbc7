// rescue_survey: asks the surviving nodes what is left of their groups, and has them rescue some.
// Independent of which ones: backup/rules/rescue_steps.hpp decides that.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "apps/ctl/commands.hpp"
#include "backup/rules/rescue_steps.hpp"

namespace troupe::apps {

struct surveyed_cluster {
  groups::rescue_facts facts;
  bool is_paused = false;                            ///< placement
  std::map<raft::node_id, std::string> endpoints{};  ///< of the surveyed nodes
};

/// Asks every endpoint that is running. With `adopts`, unknown groups are expected too.
raft::expected<surveyed_cluster, failure> survey_cluster(session& s, bool adopts);

/// Returns the errors of the groups of kinds that are not rescued. That of any other group fails.
raft::expected<std::map<std::string, std::string>, failure> rescue_groups(
    const session& s, const surveyed_cluster& cluster, const std::vector<groups::due_rescue>& due);

}  // namespace troupe::apps
