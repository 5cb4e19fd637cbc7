// json: converts between JSON text and encoded values, as a schema directs. Independent of the C++
// types and of HTTP.
#pragma once

#include <string>
#include <string_view>

#include "durable/encoding/schema.hpp"

namespace troupe::durable {

/// Gives the same bytes as encode_value() does for the same value. Missing fields have their
/// defaults, and empty text counts as {}. Errors: invalid_argument, naming the field; too_large.
raft::expected<std::string, error> value_from_json(const schema& active, const schema_type& type,
                                                   std::string_view text);

/// Writes all fields that are not retired. Bytes are Base64; void, NaN and infinity are null;
/// invalid UTF-8 becomes U+FFFD. Error: invalid_argument, if the bytes do not have this type.
raft::expected<std::string, error> value_to_json(const schema& active, const schema_type& type,
                                                 std::string_view bytes);

}  // namespace troupe::durable
