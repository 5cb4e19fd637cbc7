// kind_rules: the next step in creating, removing, placing or limiting the groups of a kind, and
// their list. Pure: independent of when the directory is read.
// See docs/internals/membership.md#kinds.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/placement/directory/records.hpp"
#include "codec/catalog.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe::groups {

/// A creation has an exact name only if it `is_restored`: that of the saved group, for
/// id_for_restore(). Error: invalid_argument.
error check_catalog_request(const codec::catalog_request& request);

struct group_step {
  enum class action : std::uint8_t {
    propose,  ///< the change, and then ask again
    wait,     ///< ask again later; `why` is for the case that the caller gives up
    finish,   ///< the directory shows what was asked for
    fail
  };
  action next = action::wait;
  error why{};
  raft::group_id target{};  ///< the group to remove or limit
};

// `state` must be from a linearizable read that began after the request came. `is_expected`: this
// node has added the kind, or is starting and may still do so.

group_step next_creation_step(const placement::directory& state, const std::string& group,
                              bool is_expected);

/// The ID of a new group, by which has_creation_key() can recognize a repeated request. Nothing
/// else is stored. Half of its bits are those of `random`, and the others a hash of these and
/// `key`.
raft::group_id id_for_creation(std::string_view key, raft::group_id random);
/// True for one in 2^32 of the groups that were created with another key.
bool has_creation_key(raft::group_id id, std::string_view key);

/// The ID of a group that a restore creates in place of `saved`. IDs are never used again, so it
/// keeps only the random half of that ID, and takes the other half from `random`.
raft::group_id id_for_restore(raft::group_id saved, raft::group_id random);
/// Whether the two are one group, or are linked by any number of restores. True for one in 2^32 of
/// the other pairs.
bool is_same_tenant(raft::group_id one, raft::group_id other);

/// `removing` is that of the previous step, or none at first. It keeps a removal that is repeated
/// from reaching a later group of the same name. `only`, unless none, is the ID that the caller has
/// given.
group_step next_removal_step(const placement::directory& state, const std::string& group,
                             raft::group_id removing, raft::group_id only = {});

/// Fails if the cluster's nodes could not meet the layout even if all were up.
group_step next_placing_step(const placement::directory& state, const std::string& kind,
                             const codec::kind_layout& layout, bool is_expected);

/// `name` is a kind, or a group's name or exact name. `target` is that of the previous step, as for
/// a removal. `is_supported`: the cluster has feature::quotas, or is about to.
group_step next_quota_step(const placement::directory& state, const std::string& name,
                           const quota& change, raft::group_id target, bool is_expected,
                           bool is_supported);

/// The exact name of the kind's group that has this name or exact name. Error: unknown_group,
/// which quotes the exact name during a removal, so that a client can wait for its end.
raft::expected<std::string, error> exact_name_in(const placement::directory& state,
                                                 std::string_view group);

/// Error: refused (there is no such kind).
raft::expected<codec::catalog_page, error> page_of_kind(const placement::directory& state,
                                                        const codec::catalog_request& request,
                                                        bool is_expected);

}  // namespace troupe::groups
