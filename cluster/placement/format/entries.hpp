// entries: the encoding of the directory's log entries and of their results. Independent of what
// the commands do. See docs/internals/placement.md.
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
