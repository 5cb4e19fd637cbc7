#include "codec/msgpack_walk.hpp"

namespace troupe::codec {

walk_result diagnose_head(std::string_view bytes, std::size_t offset) {
  if (offset == bytes.size()) return {walk_error::truncated, offset};
  const auto type = static_cast<unsigned char>(bytes[offset]);
  if (type == 0xc1) return {walk_error::invalid_byte, offset};
  if (type >= 0xe0) return {walk_error::signed_number, offset};

  // Types with a variable size have a length of 1, 2 or 4 bytes after the type byte.
  std::size_t length_bytes = 0;
  for (const unsigned first : {0xc4U /* bin */, 0xc7U /* ext */, 0xd9U /* str */}) {
    if (type >= first && type < first + 3) length_bytes = std::size_t{1} << (type - first);
  }
  const auto body = offset + 1 + length_bytes;
  if (body > bytes.size()) return {walk_error::truncated, offset + 1};
  std::uint64_t body_bytes = 0;
  for (const char c : bytes.substr(offset + 1, length_bytes)) {
    body_bytes = body_bytes << 8U | static_cast<unsigned char>(c);
  }

  // head_reader fails on a supported type only when it is truncated.
  auto error = walk_error::truncated;
  if (type >= 0xd0 && type <= 0xd3) {
    error = walk_error::signed_number;
    body_bytes = 1U << (type - 0xd0U);
  } else if (type >= 0xd4 && type <= 0xd8) {
    error = walk_error::extension;
    body_bytes = 1 + (1U << (type - 0xd4U));
  } else if (type >= 0xc7 && type <= 0xc9) {
    error = walk_error::extension;
    ++body_bytes;
  }
  if (error == walk_error::truncated || body_bytes > bytes.size() - body) {
    return {walk_error::truncated, body};
  }
  return {error, offset};
}

}  // namespace troupe::codec
