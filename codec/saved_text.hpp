// saved_text: decodes text that users hand over in files, variables and streams, from any editor or
// operating system. Independent of where the bytes come from and of what the text means.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::codec {

struct text_fault {
  std::size_t line = 1;
  std::size_t column = 1;  ///< in characters
  std::string reason;      ///< includes the fix, but none of the text, which may be a secret
};

/// "line 2, column 7: REASON"
std::string describe(const text_fault& fault);

struct saved_text {
  /// UTF-8 without a byte order mark. Despite a fault it is complete: bytes that are not UTF-8 are
  /// kept, and invalid UTF-16 becomes U+FFFD.
  std::string text;
  std::optional<text_fault> fault;  ///< the first invalid sequence or NUL character
};

/// Reads UTF-8, or UTF-16 of either byte order, with or without a byte order mark. Keeps the line
/// endings.
saved_text decode_saved_text(std::string_view bytes);

/// The same for an environment variable, without the line endings at its end. A variable cannot
/// hold the NUL bytes of UTF-16, so what a shell has left of such a file is a fault.
saved_text decode_variable(std::string_view bytes);

/// Replaces CRLF and CR with LF.
std::string with_plain_line_ends(std::string_view text);

}  // namespace troupe::codec
