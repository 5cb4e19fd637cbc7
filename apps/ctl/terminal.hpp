// terminal: colours, escaping and password prompts. Independent of what is shown.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "apps/ctl/cluster_client.hpp"

namespace troupe::apps {

enum class tone : std::uint8_t { plain, good, bad, faint };

/// Whether standard output is a colour terminal and NO_COLOR is not set (https://no-color.org).
bool shows_colours();
/// The text in colour, or unchanged if colours are off.
std::string painted(const std::string& text, tone how);

/// Writes the bytes to standard output unchanged. On a terminal, escapes control characters other
/// than tabs and newlines, and ends the last line.
void print_value(std::string_view bytes);

/// Prompts on standard error with `Type "yes" to ACTION: `, and fails unless the next line of
/// standard input is that.
raft::expected<void, failure> ask_to_confirm(const std::string& action);

/// Reads the environment variable, or else prompts on a terminal without echo, or else reads the
/// first line of standard input. Passwords are never flags or arguments, because those are visible
/// in the process list. If the password cannot be read or is not UTF-8, prints the cause and
/// returns nothing.
std::optional<std::string> read_password(const std::string& whose,
                                         const char* variable = "TROUPE_PASSWORD");
/// Whether TROUPE_PASSWORD_FILE names a file.
bool has_password_file();
/// Like read_password(), but returns the cause instead of printing it.
raft::expected<std::optional<std::string>, failure> read_new_password(const std::string& whose);

}  // namespace troupe::apps
