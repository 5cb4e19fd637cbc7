// membership: a change of members as an operator writes it, as the HTTP interface takes
// it, and whether a group has it already. Sends nothing and prints nothing.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "apps/ctl/cluster_client.hpp"
#include "raft/expected.hpp"

namespace troupe::apps {

enum class member_op : std::uint8_t {
  add,
  promote,
  demote,
  remove,
  update  ///< changes no member, and whoever is there has to answer
};

struct member_change {
  member_op op = member_op::add;
  std::uint64_t id = 0;
  std::string address;  ///< host:port, for add only
  bool voter = false;   ///< for add only
  friend bool operator==(const member_change&, const member_change&) = default;
};

using member_changes = std::vector<member_change>;

/// "add:4@host:port", "add-voter:4@host:port", "promote:4", "demote:4", "remove:4".
raft::expected<member_change, std::string> parse_member_change(std::string_view text);

/// "promote:4", for people.
std::string to_text(const member_change& change);

/// The body for POST /admin/v1/groups/{group}/members. `transition` may be empty.
nlohmann::json body_of(const member_changes& changes, const std::string& transition);

/// Whether `shown`, the leader's answer to GET …/members, has all of it already, and committed.
/// `transition` says whether it may be so by a joint configuration. No changes: whether there is
/// none to leave.
bool is_done(const nlohmann::json& shown, const member_changes& changes,
             const std::string& transition);

/// Whether `shown` has these changes: the response to GET /admin/v1/members, or a listed group.
/// A node that is added may have any role, because its promotion follows by itself.
bool is_recorded(const nlohmann::json& shown, const member_changes& changes);

/// Whether the configuration is final. A node shows one as soon as it is in its log, where a new
/// leader may still replace it.
bool is_settled(const nlohmann::json& shown);

/// What a group has of a node, as its leader shows it.
enum class presence : std::uint8_t {
  none,       ///< it is no member
  silent,     ///< a learner that does not answer yet
  gone,       ///< a voter that does not answer: it is away, or refused as its data are others
  receiving,  ///< a learner that answers, or one whose promotion is not yet settled
  voting
};
/// Only who has the entry at `index` is there: idle groups are silent, and whoever answered last
/// may be gone.
presence presence_of(const nlohmann::json& shown, std::uint64_t id, std::uint64_t index);
/// The last entry that the leader has, of whom `shown` is the view.
std::uint64_t last_of(const nlohmann::json& shown);

/// Whether a later try may succeed: nothing was changed, or whether it was can be looked up.
bool is_worth_another_try(const failure& failed);

}  // namespace troupe::apps
