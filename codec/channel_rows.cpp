#include "codec/channel_rows.hpp"

#include <utility>

#include "codec/big_endian.hpp"
#include "codec/channel_fields.hpp"

namespace troupe::codec {
namespace {

/// No name has a NUL byte, so the keys of one name are adjacent and in the order of their numbers.
template <class Number>
std::string numbered_channel_key(std::string_view prefix, std::string_view name, Number number) {
  std::string key(prefix.size() + name.size() + 1 + sizeof(Number), '\0');
  prefix.copy(key.data(), prefix.size());
  name.copy(key.data() + prefix.size(), name.size());
  store_big_endian(number, key.data() + key.size() - sizeof(Number));
  return key;
}

}  // namespace

std::string outgoing_key(std::string_view receiver) {
  return std::string(outgoing_rows_prefix).append(receiver);
}

std::string incoming_key(std::string_view sender, tenant_id tenant) {
  return numbered_channel_key(incoming_rows_prefix, sender, std::to_underlying(tenant));
}

std::string queue_prefix(std::string_view receiver) {
  return std::string(queued_messages_prefix).append(receiver).append(1, '\0');
}

std::string message_key(std::string_view receiver, std::uint64_t sequence) {
  return numbered_channel_key(queued_messages_prefix, receiver, sequence);
}

std::string encode_row(const channel_control& row) {
  return encode_channel_record(row);
}

std::string encode_row(const channel_counts& row) {
  return encode_channel_record(row);
}

std::string encode_row(const outgoing_row& row) {
  return encode_channel_record(row);
}

std::string encode_row(const incoming_row& row) {
  return encode_channel_record(row);
}

std::string encode_row(const queued_message& row) {
  return encode_channel_record(row, row.content.payload.size());
}

raft::expected<channel_control, decode_error> decode_channel_control(std::string_view value) {
  return decode_channel_record<channel_control>(value);
}

raft::expected<channel_counts, decode_error> decode_channel_counts(std::string_view value) {
  return decode_channel_record<channel_counts>(value);
}

raft::expected<outgoing_row, decode_error> decode_outgoing_row(std::string_view value) {
  return decode_channel_record<outgoing_row>(value);
}

raft::expected<incoming_row, decode_error> decode_incoming_row(std::string_view value) {
  return decode_channel_record<incoming_row>(value);
}

raft::expected<queued_message, decode_error> decode_queued_message(const raft::bytes& value) {
  auto decoded = decode_channel_record<queued_message>(value.view());
  if (decoded) share_payload(decoded->content, value);
  return decoded;
}

}  // namespace troupe::codec
