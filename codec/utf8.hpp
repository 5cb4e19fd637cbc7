// utf8: decodes and validates UTF-8 as RFC 3629 defines it. Independent of what the text is for.
#pragma once

#include <cstddef>
#include <string_view>

namespace troupe::codec {

struct utf8_character {
  char32_t code = 0;
  std::size_t bytes = 0;  ///< 0: the text does not start with a valid character
};

/// `text` must not be empty.
utf8_character first_character(std::string_view text);

bool is_utf8(std::string_view text);

/// The longest prefix of `text` within the limit that cuts no character. The text need not be
/// valid.
std::string_view cut_text(std::string_view text, std::size_t bytes_max);

}  // namespace troupe::codec
