// terminal: colours, and passwords that nobody reads over a shoulder. Knows nothing of what is
// shown.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::apps {

enum class tone : std::uint8_t { plain, good, bad, faint };

/// Whether standard output is a terminal that shows colours. https://no-color.org: not where
/// NO_COLOR is set to anything.
bool shows_colours();
/// The text in its colour, or as it is where there are none.
std::string painted(const std::string& text, tone how);

/// To standard output, byte for byte. A terminal gets control characters escaped, except for tabs
/// and line ends, and an end to the last line.
void print_value(std::string_view bytes);

/// The variable, else what is typed at a terminal, without showing it, else the first line of
/// standard input. None when there is none: neither a flag nor an argument, as those are for
/// everybody to see in the list of processes.
std::optional<std::string> read_password(const std::string& whose,
                                         const char* variable = "TROUPE_PASSWORD");

}  // namespace troupe::apps
