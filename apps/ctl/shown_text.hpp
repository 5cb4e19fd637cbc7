// shown_text: makes untrusted text safe to print on a terminal. Independent of its meaning.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::apps {

/// The terminal width of a UTF-8 text. Chinese characters take two columns.
std::size_t columns_of(std::string_view text);

/// One line. Valid UTF-8 is kept; control characters, bidirectional controls and invalid bytes
/// become \xNN; "…" marks truncation.
std::string printable(std::string_view bytes, std::size_t columns_max = std::string::npos);

/// Like printable(), up to the first line break.
std::string first_line(std::string_view bytes, std::size_t columns_max);
/// Like printable() for each line. Later lines are indented, so none can pass for other output.
std::string indented_lines(std::string_view bytes);

}  // namespace troupe::apps
