// records: how the key-value store keeps a key in its group's state, and the reads of it.
// Independent of commands, timers and events.
//
//   k key   01 version:u64 value, or with a TTL: 02 version:u64 expires_ms:u64 value
//
// The deadline is in the record, so a read needs no second row, and a plain put removes a TTL
// without reading. tests/processors/kv_store_test.cpp pins the bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

#include "processors/kv/messages.hpp"
#include "troupe/processor.hpp"

namespace troupe::processors::kv {

struct record {
  raft::log_index version;
  std::string_view value;
  std::uint64_t expires_ms = 0;  ///< 0 without a TTL
};

std::string state_key(std::string_view key);
std::string encode_record(const record& stored);
/// Allocates nothing for a record of ordinary size.
void put_record(state_batch& batch, std::string_view key, const record& stored);
/// Nullopt if the format is unknown.
std::optional<record> decode_record(std::string_view stored);

struct unknown_record : std::runtime_error {
  unknown_record() : std::runtime_error("a stored record has an unknown form") {}
};

// Both may throw unknown_record, which rejects the request.
entry read_entry(const state_view& view, std::string_view key);
page read_page(const state_view& view, const range& wanted);

}  // namespace troupe::processors::kv
