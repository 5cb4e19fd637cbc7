// The data of a timed entry, or one command of such a bundle. Numbers are big-endian.
// tests/codec/time_stamp_test.cpp pins the bytes.
//
//   stamped = kind(1) time_ms(8) command
//           | kind+128(1) time_ms(8) size(2) caller command     from level 8, for the kinds 1 and 2
//
// `kind` is a stamped_kind, or 5 for a channel command with `is_for_shard`. So the entry itself
// shows whether a command has a time, whichever program a replica runs.
#include "codec/time_stamp.hpp"

#include <string>
#include <utility>

#include "codec/big_endian.hpp"
#include "codec/invariant.hpp"

namespace troupe::codec {
namespace {

constexpr std::size_t stamp_bytes = 1 + sizeof(std::uint64_t);
/// Added to the kind if the caller's size and name follow the time.
constexpr std::uint8_t caller_flag = 0x80;
constexpr std::uint8_t shard_channel_kind = 5;
constexpr std::size_t caller_size_bytes = sizeof(std::uint16_t);

bool may_have_caller(stamped_kind kind) {
  return kind == stamped_kind::command || kind == stamped_kind::session_command;
}

}  // namespace

raft::bytes encode_stamped(const stamped_command& stamped) {
  const auto caller = stamped.caller;
  const bool has_caller = !caller.empty();
  if (has_caller && (caller.size() > caller_bytes_max || !may_have_caller(stamped.kind))) {
    broken_invariant("a stamp cannot have this caller");
  }
  const auto head_bytes = stamp_bytes + (has_caller ? caller_size_bytes : 0);
  std::string out;
  out.reserve(head_bytes + caller.size() + stamped.command.size());
  out.resize(head_bytes);
  out[0] = static_cast<char>(std::to_underlying(stamped.kind) | (has_caller ? caller_flag : 0));
  if (stamped.is_for_shard) out[0] = shard_channel_kind;
  store_big_endian(stamped.time_ms, &out[1]);
  if (has_caller) {
    store_big_endian(static_cast<std::uint16_t>(caller.size()), &out[stamp_bytes]);
    out += caller;
  }
  out += stamped.command.view();
  return raft::bytes(std::move(out));
}

std::optional<stamped_command> decode_stamped(const raft::bytes& data) {
  const auto all = data.view();
  if (all.size() < stamp_bytes) return std::nullopt;
  const auto first = static_cast<std::uint8_t>(all[0]);
  const bool is_for_shard = first == shard_channel_kind;
  const auto kind =
      is_for_shard ? stamped_kind::channel : static_cast<stamped_kind>(first & ~caller_flag);
  const auto time_ms = load_big_endian<std::uint64_t>(&all[1]);
  if (kind < stamped_kind::command || kind > stamped_kind::channel || time_ms > INT64_MAX / 2) {
    return std::nullopt;
  }
  auto rest = all.substr(stamp_bytes);
  if ((first & caller_flag) == 0) {
    return stamped_command{kind, time_ms, data.part(rest), {}, is_for_shard};
  }
  if (!may_have_caller(kind) || rest.size() < caller_size_bytes) return std::nullopt;
  const std::size_t size = load_big_endian<std::uint16_t>(&rest.front());
  rest.remove_prefix(caller_size_bytes);
  if (size == 0 || size > rest.size()) return std::nullopt;
  return stamped_command{kind, time_ms, data.part(rest.substr(size)), rest.substr(0, size)};
}

}  // namespace troupe::codec
