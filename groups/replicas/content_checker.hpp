// content_checker: compares state hashes with a group's other replicas, one group at a time, and
// reports those whose data differs. Replicas are compared only at the same applied index, so a busy
// group is compared when they happen to match. Groups below feature level 1 are skipped. It also
// records which nodes a leader should send its state to. Independent of what the data means.
//
//   accepts  woken             from the ticker
//   sends    wake_request      to the ticker
//            flush             to the group's actor, when replicas differ
//            content_job       to the snapshotter, which reads the group's whole state
//            forward_request   to the links of the other members
//   blocks   no
//   bound    one group at a time, and a pause of 200 times the reading time, at least 200 ms
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "actors/published.hpp"
#include "groups/messages.hpp"
#include "groups/tables/local_groups.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// Used in place of a request's group name, and never a valid one: older programs respond with
/// unknown_group. The request's data is the name of the group to check.
inline constexpr std::string_view content_question = "#content";

struct replica {
  group_content content;
  raft::log_index copied_at;  ///< of its group_entry
};

/// The hash and copied_at are the response's data; index and term use its own fields.
response to_response(const replica& held);
/// Empty if the response is not of that form.
std::optional<replica> replica_of(const result& answer);
/// The response of a replica that waits for a snapshot: its state is lost, or an entry that others
/// have applied needs more memory than it has.
response lacks_data();
bool is_lack_of_data(const result& answer);

struct other_replica {
  raft::node_id node;
  replica held;
};

/// The replicas with the same applied index as `own` and different data.
std::vector<raft::node_id> differing(const replica& own, const std::vector<other_replica>& others);
/// The number of replicas with the same applied index and data, including `own`.
std::size_t agreeing(const replica& own, const std::vector<other_replica>& others);

enum class verdict_on_data : std::uint8_t {
  open,   ///< too few replicas have the same applied index, or they disagree
  right,  ///< a majority of the members has the same data, including `own`
  wrong,  ///< a majority of the members has the same data, and `own` differs
};
/// A replica that was copied from another is not independent evidence: a wrong leader that sent its
/// state to one node would have a majority. It counts again once all members were found equal, most
/// recently at entry `same_at`.
verdict_on_data weigh(const replica& own, const std::vector<other_replica>& others,
                      std::size_t members, raft::log_index same_at);

struct content_checker_options {
  std::shared_ptr<const node_facts> facts;
  std::shared_ptr<local_groups> groups;
  std::shared_ptr<actors::peer_links> links;
  actors::snapshotter_actor snapshotter;
  actors::ticker_actor ticker;
  std::chrono::milliseconds pause_min{5'000};  ///< between two checks of the same group
};

actors::woken_actor spawn_content_checker(caf::actor_system& system,
                                          content_checker_options options);

}  // namespace troupe::groups
