// nearest_name: suggests the known name for a mistyped one. Independent of what the names mean.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace troupe::apps {

/// The known name within one or two typos, ignoring case and separators. Empty if there is none.
std::string nearest_name(std::string_view typed, std::span<const std::string> known);

}  // namespace troupe::apps
