// report_format: the encoding of one node's report, which is its response to the part `#report`.
// Independent of how it is collected. field_rules.hpp has the notation.
//
//   report = [disk bytes, free bytes, [unreachable node…], election priority,
//             [id of a replica with a problem…], [led group…], wishes]
//   led group = [id, term, bytes, configuration, [caught-up node…]]
//   wishes = milliseconds until it wants its share?,
//            [id of a group that it leads only by election…]
//
// The wishes are left out if there are none. The request is empty, or has letters, which 0.6.0
// ignores: `w` asks for the wishes, `b` for nothing else, and `s` says that the node has its share
// of the leaders.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/placement/planner/reports.hpp"
#include "codec/decode_error.hpp"
#include "raft/expected.hpp"

namespace troupe::placement {

struct led_group {
  group_id id;
  raft::term term;      ///< a deposed leader may report the group too
  group_report report;  ///< `leader` is not encoded: it is the sender
};

struct report_message {
  node_report node;
  std::vector<led_group> groups;
};

std::string encode_report(const report_message& report);
raft::expected<report_message, codec::decode_error> decode_report(std::string_view bytes);

}  // namespace troupe::placement
