// configuration_context: what a configuration entry carries besides the members. The state keeps
// the newest one, so it survives snapshots and compaction. Independent of quorums and of placement
// rules.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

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
  /// How many voters the group had before a restore closed it, or 0; see groups/member/closure.hpp.
  std::uint32_t former_voters = 0;
  friend bool operator==(const configuration_context&, const configuration_context&) = default;
};

std::string encode_context(const configuration_context& context);
raft::expected<configuration_context, decode_error> decode_context(std::string_view record);

}  // namespace troupe::codec
