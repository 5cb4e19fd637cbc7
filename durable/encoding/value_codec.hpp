// value_codec: encodes and decodes C++ values as msgpack, in the format that
// docs/specification/disk-format.md#actor-values describes. Independent of actors and schemas.
#pragma once

#include <cstddef>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

#include "durable/encoding/type_of.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe::durable {

/// Of an actor's state, a table row, a message, a response or an event.
inline constexpr std::size_t value_bytes_max = std::size_t{1} << 20U;
/// Levels of structs and of containers other than std::optional in a value.
inline constexpr int value_depth_max = 32;
/// The result of a handler that returns void.
inline constexpr std::string_view encoded_nothing = "\xc0";
/// Any struct whose fields all have their defaults.
inline constexpr std::string_view encoded_defaults = "\x80";

/// What encoding has found out about a C++ value.
struct value_facts {
  bool is_exact = true;        ///< decoding gives the same value, but for spare capacity
  std::size_t heap_bytes = 0;  ///< an estimate of the memory that it owns
};

/// Equal values give equal bytes. Throws std::length_error above value_depth_max, which only a
/// recursive type can reach. The caller checks the size.
std::string encode_value(const type_info& type, const void* value, value_facts* facts = nullptr);

/// Skips fields that the type does not have, so that an old client can read a new response. Use
/// check_value() to reject them. Error: invalid_argument, naming the field.
[[nodiscard]] error decode_value(const type_info& type, std::string_view bytes, void* value);

/// Error: too_large above value_bytes_max, starting with `what`.
[[nodiscard]] error check_value_size(std::string_view what, std::size_t size_bytes);

template <class T>
std::string encode_value(const T& value) {
  return encode_value(type_of<T>(), std::addressof(value));
}

template <class T>
raft::expected<T, error> decode_value(std::string_view bytes) {
  if constexpr (std::is_void_v<T>) {
    return {};
  } else {
    T value = T();
    auto failure = decode_value(type_of<T>(), bytes, std::addressof(value));
    if (failure.code != error_code::ok) return raft::unexpected(std::move(failure));
    return value;
  }
}

}  // namespace troupe::durable
