// state_hash: a replica's request for another one's hash at an index, and the response. Independent
// of how a state is hashed. state_hash.cpp has the bytes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "codec/decode_error.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::codec {

struct hash_request {
  raft::group_id group{};
  raft::log_index index{};
  friend bool operator==(const hash_request&, const hash_request&) = default;
};

/// Values are on the wire: never renumber.
enum class hash_progress : std::uint8_t {
  unavailable = 0,  ///< it does not apply entries, or is being compared at a later one
  needs_data = 1,   ///< it waits for a snapshot
  behind = 2,       ///< it may yet begin to read its state at the index
  passed = 3,       ///< it has applied later entries, and has no hash at the index
  reading = 4,
  done = 5,
};

struct hash_reply {
  hash_progress progress = hash_progress::unavailable;
  // The next three fields are set only if it is done.
  raft::term term{};
  std::uint64_t hash = 0;
  /// Up to here the state may be a copy of another node's. None if all were found equal since.
  raft::log_index copied_at{};
  friend bool operator==(const hash_reply&, const hash_reply&) = default;
};

std::string encode_hash_request(const hash_request& request);
raft::expected<hash_request, decode_error> decode_hash_request(std::string_view record);
std::string encode_hash_reply(const hash_reply& reply);
raft::expected<hash_reply, decode_error> decode_hash_reply(std::string_view record);

}  // namespace troupe::codec
