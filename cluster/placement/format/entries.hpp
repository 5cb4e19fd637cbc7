// entries: the encoding of the directory's log entries and of their results. Independent of what
// the commands do.
//
//   entry  = [time_ms, kind, fields…]
//   result = nothing, or the rejection [code, node, group]
//
// `kind` is the position in placement::command, and entries.cpp lists each one's fields;
// field_rules.hpp has the notation.
//
//    0 register_node     8 remove_app         16 reset_after_rescue  24 hold_groups
//    1 remove_node       9 remove_group       17 recreate_shard      25 place_kind
//    2 set_down         10 enable_placement   18 begin_resharding    26 take_over
//    3 set_draining     11 set_paused         19 report_built        27 assign_roles
//    4 create_app       12 move_group         20 cancel_resharding   28 set_quota
//    5 create_group     13 cancel_move        21 report_thawed       29 set_app_pause
//    6 adopt_group      14 report_converged   22 report_started
//    7 activate_version 15 confirm_deletion   23 set_members
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/placement/directory/commands.hpp"
#include "cluster/placement/directory/rejection.hpp"
#include "codec/decode_error.hpp"
#include "raft/expected.hpp"

namespace troupe::placement {

struct directory_entry {
  std::uint64_t time_ms = 0;  ///< the log's time as the leader knew it
  placement::command command;
};

std::string encode_entry(std::uint64_t time_ms, const command& asked);
raft::expected<directory_entry, codec::decode_error> decode_entry(std::string_view bytes);

/// The result of an entry that was applied is empty.
std::string encode_rejection(const rejection& why);
raft::expected<rejection, codec::decode_error> decode_rejection(std::string_view bytes);

}  // namespace troupe::placement
