// saved_text: normalizes a text file from any editor or operating system. Independent of its
// content.
#pragma once

#include <string>
#include <string_view>

namespace troupe::apps {

/// Converts UTF-8, or UTF-16 of either byte order, to UTF-8 with '\n' line endings and no byte
/// order mark. Other bytes are unchanged.
std::string text_as_saved(std::string_view bytes);

/// Converts UTF-16 with a byte order mark to UTF-8. Other input is unchanged, including line
/// endings.
std::string utf8_of(std::string_view bytes);

}  // namespace troupe::apps
