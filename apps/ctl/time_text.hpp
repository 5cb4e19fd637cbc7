// time_text: reads a time in the form of RFC 3339. Independent of the local time zone.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace troupe::apps {

/// Milliseconds since 1970 for a text such as "2025-01-31T12:00:00.250+08:00". The fraction is
/// optional, and is truncated. The offset or "Z" is required.
std::optional<std::int64_t> read_time_ms(std::string text);

}  // namespace troupe::apps
