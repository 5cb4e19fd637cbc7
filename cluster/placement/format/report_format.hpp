// report_format: the encoding of one node's report. Independent of how it is collected. See
// docs/internals/placement.md.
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
