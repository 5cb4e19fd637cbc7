// report_format: the bytes of a node's health report and of its history; see report_format.cpp.
// Independent of the rules.
#pragma once

#include <string>
#include <string_view>

#include "cluster/health/report.hpp"
#include "codec/decode_error.hpp"
#include "groups/tables/node_history.hpp"
#include "raft/expected.hpp"

namespace troupe::health {

/// Leaves out what only the collector knows: `conflicts`, `asked_ms` and `answered_ms`.
std::string encode_report(const node_report& report);
raft::expected<node_report, codec::decode_error> decode_report(std::string_view bytes);

std::string encode_history(const groups::history_report& history);
/// Ignores what follows the array, so that a later release can add fields.
raft::expected<groups::history_report, codec::decode_error> decode_history(std::string_view bytes);

}  // namespace troupe::health
