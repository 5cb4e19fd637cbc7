// shell_word: quotes an argument of a command that a user will paste. Independent of the command.
#pragma once

#include <string>

namespace troupe::health {

/// One word of printable ASCII that Bash and Zsh read as `text`. The text may hold anything, such
/// as a user's key or the address that a peer has claimed.
std::string shell_word(const std::string& text);

}  // namespace troupe::health
