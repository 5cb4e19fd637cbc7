// configuration_context: what a configuration entry carries besides the members. The state keeps
// the newest one, so it survives snapshots and compaction. Independent of quorums and of placement
// rules.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "codec/decode_error.hpp"
#include "codec/membership.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::codec {

struct configuration_context {
  address_book book;
  /// The generation of the newest desired placement that a leader has acted on. Both are zero
  /// until placement is enabled, and the encoding is then that of the book alone.
  raft::term generation_term{};
  raft::log_index generation_index{};
  /// Ascending. Empty unless a restore has closed the group; see groups/member/closure.hpp.
  std::vector<raft::node_id> former_voters{};
  friend bool operator==(const configuration_context&, const configuration_context&) = default;
};

std::string encode_context(const configuration_context& context);
raft::expected<configuration_context, decode_error> decode_context(std::string_view record);

}  // namespace troupe::codec
