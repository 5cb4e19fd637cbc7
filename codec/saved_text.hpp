// saved_text: checks the text that users hand over in files, variables and streams. It is UTF-8,
// with or without a byte order mark. Independent of where the bytes come from and of what the text
// means.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::codec {

/// The position of the first invalid sequence or NUL character.
struct text_fault {
  std::size_t line = 1;
  std::size_t column = 1;  ///< in characters
};

/// "line 2, column 7: ", the cause and the fix. Has none of the text, which may be a secret.
std::string describe(const text_fault& fault);

struct saved_text {
  std::string text;  ///< without a byte order mark; complete even after a fault
  std::optional<text_fault> fault;
};

/// Keeps the line endings.
saved_text decode_saved_text(std::string_view bytes);

/// The same for an environment variable, without the line endings at its end.
saved_text decode_variable(std::string_view bytes);

/// Replaces CRLF and CR with LF.
std::string with_plain_line_ends(std::string_view text);

}  // namespace troupe::codec
