#include "apps/ctl/terminal.hpp"

#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <string_view>

#include "apps/ctl/shown_text.hpp"
#include "server/saved_text.hpp"

namespace troupe::apps {
namespace {

/// Disables terminal echo during its lifetime.
class echo_off {
 public:
  echo_off() : is_terminal_(tcgetattr(STDIN_FILENO, &before_) == 0) {
    if (!is_terminal_) return;
    auto without_echo = before_;
    without_echo.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    tcsetattr(STDIN_FILENO, TCSAFLUSH, &without_echo);
  }
  ~echo_off() {
    if (is_terminal_) tcsetattr(STDIN_FILENO, TCSAFLUSH, &before_);
  }
  echo_off(const echo_off&) = delete;
  echo_off& operator=(const echo_off&) = delete;

 private:
  termios before_{};
  bool is_terminal_;
};

std::string_view colour_of(tone how) {
  switch (how) {
    case tone::good:
      return "\x1b[32m";
    case tone::bad:
      return "\x1b[31m";
    case tone::faint:
      return "\x1b[2m";
    case tone::plain:
      break;
  }
  return "";
}

}  // namespace

bool shows_colours() {
  const char* refused = std::getenv("NO_COLOR");
  if (refused != nullptr && *refused != '\0') return false;
  const char* kind = std::getenv("TERM");
  return isatty(STDOUT_FILENO) == 1 && kind != nullptr && std::string_view(kind) != "dumb";
}

std::string painted(const std::string& text, tone how) {
  static const bool has_colours = shows_colours();
  if (!has_colours || how == tone::plain) return text;
  return std::string(colour_of(how)) + text + "\x1b[0m";
}

void print_value(std::string_view bytes) {
  if (isatty(STDOUT_FILENO) != 1) {
    std::cout << bytes;
    return;
  }
  while (!bytes.empty()) {
    auto part = bytes.substr(0, bytes.find_first_of("\t\n"));
    const char end = part.size() < bytes.size() ? bytes[part.size()] : '\n';
    bytes.remove_prefix(std::min(bytes.size(), part.size() + 1));
    if (end == '\n' && part.ends_with('\r')) part.remove_suffix(1);
    std::cout << printable(part) << end;
  }
}

std::optional<std::string> read_password(const std::string& whose, const char* variable) {
  if (const char* given = std::getenv(variable); given != nullptr) return given;
  std::string line;
  if (isatty(STDIN_FILENO) == 1) {
    std::cerr << "Password for " << whose << ": " << std::flush;
    const echo_off unseen;
    std::getline(std::cin, line);
    std::cerr << '\n';
  } else {
    std::getline(std::cin, line);
    // The file may have a byte order mark or Windows line endings.
    line = text_as_saved(line);
    line.resize(std::min(line.find('\n'), line.size()));
  }
  return line.empty() ? std::nullopt : std::optional(line);
}

}  // namespace troupe::apps
