// nearest_name: which of the known names somebody meant who mistyped one. Knows nothing of what
// they name.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace troupe::apps {

/// The known name that is a slip or two away, case and separators apart; empty when none is near.
std::string nearest_name(std::string_view typed, std::span<const std::string> known);

}  // namespace troupe::apps
