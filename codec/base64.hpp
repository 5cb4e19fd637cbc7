// base64: converts between bytes and Base64 text (RFC 4648 §4). Independent of what the bytes mean.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe::codec {

/// With padding. At most 1 GiB.
std::string to_base64(std::string_view bytes);

/// The same, at the end of `out`, which `bytes` must not point into. No digit needs an escape in a
/// JSON string.
void append_base64(std::string& out, std::string_view bytes);

/// Nullopt if the text has other characters or ends within a byte. Padding is optional.
std::optional<std::string> from_base64(std::string_view text);

}  // namespace troupe::codec
