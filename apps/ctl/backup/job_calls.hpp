// job_calls: chooses the node that runs a backup or a rescue, and receives that job's messages.
// Independent of what they mean.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "apps/ctl/commands.hpp"
#include "backup/rules/job_stream.hpp"
#include "groups/rescue_view.hpp"

namespace troupe::apps {

struct job_node {
  std::string endpoint;
  std::optional<rescue_view> directory{};  ///< none unless it responds, and is a member with data
  std::optional<failure> trouble{};        ///< it runs, but has returned an error instead

  [[nodiscard]] bool reaches_majority() const {
    return directory && directory->quorum == quorum_state::present;
  }
};

/// All endpoints: first those that reach a majority of the directory, and then by their logs of it.
std::vector<job_node> nodes_by_directory(const session& s);

/// Sends the request to one node. A node of a release without its route gives a failure for which
/// is_missing_route() holds. With `take`, the response is a stream, and success means that it
/// has taken the message `end`. It gets neither `waiting` nor `failure`, and its own failure ends
/// the call.
using message_taker = std::function<outcome(groups::job_message kind, std::string_view body)>;
raft::expected<std::string, failure> call_job(const session& s, const std::string& endpoint,
                                              http_request request, const message_taker& take = {});

bool is_missing_route(const failure& why);
/// Of the failures of two nodes, the one that explains more.
failure more_telling(failure earlier, failure later);

}  // namespace troupe::apps
