// saved_text: the text of a file that a person saved, whichever editor and system it was. Knows
// nothing of what stands in it.
#pragma once

#include <string>
#include <string_view>

namespace troupe::apps {

/// UTF-8 without a byte order mark, and with '\n' alone at the end of lines, from UTF-8 or UTF-16
/// of either byte order. Other bytes stay as they are.
std::string text_as_saved(std::string_view bytes);

/// UTF-8 from UTF-16 that has a byte order mark; any other bytes as they are, line ends included.
std::string utf8_of(std::string_view bytes);

}  // namespace troupe::apps
