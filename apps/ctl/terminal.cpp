#include "apps/ctl/terminal.hpp"

#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <iostream>
#include <string_view>

#include "apps/ctl/access_files.hpp"
#include "apps/ctl/shown_text.hpp"
#include "codec/saved_text.hpp"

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

/// Does not wait for the end of the input, since a pipe may stay open.
codec::saved_text first_line_of_stdin() {
  constexpr std::size_t bytes_max = 16U << 10U;
  std::string bytes;
  std::array<char, bytes_max> block{};
  while (bytes.size() < bytes_max && bytes.find('\n') == std::string::npos) {
    const auto count = ::read(STDIN_FILENO, block.data(), block.size());
    if (count <= 0) break;
    bytes.append(block.data(), static_cast<std::size_t>(count));
  }
  return codec::decode_saved_text(bytes.substr(0, bytes.find_first_of("\r\n")));
}

/// The error names the source.
raft::expected<std::optional<std::string>, std::string> ask_for_password(const std::string& whose,
                                                                         const char* variable) {
  codec::saved_text decoded;
  const char* const set = std::getenv(variable);
  const auto file_variable = std::string(variable) + "_FILE";
  if (const char* const file = std::getenv(file_variable.c_str()); file != nullptr && *file != 0) {
    if (set != nullptr && *set != 0) {
      return raft::unexpected("set " + std::string(variable) + " or " + file_variable +
                              ", not both");
    }
    const auto line = read_secret_file(codec::decode_variable(file).text);
    if (!line) return raft::unexpected(file_variable + ": " + line.error());
    return std::optional(*line);
  }
  if (set != nullptr) {
    decoded = codec::decode_variable(set);
  } else if (isatty(STDIN_FILENO) == 1) {
    std::cerr << "Password for " << whose << ": " << std::flush;
    const echo_off unseen;
    decoded = first_line_of_stdin();
    std::cerr << '\n';
  } else {
    decoded = first_line_of_stdin();
  }
  if (decoded.fault) {
    return raft::unexpected(std::string(set != nullptr ? variable : "the password on stdin") +
                            ": " + codec::describe(*decoded.fault));
  }
  return decoded.text.empty() ? std::nullopt : std::optional(decoded.text);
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

raft::expected<void, failure> ask_to_confirm(const std::string& action) {
  std::cerr << "Type \"yes\" to " << action << ": " << std::flush;
  std::string answer;
  std::getline(std::cin, answer);
  answer.erase(answer.find_last_not_of(" \r") + 1);
  if (answer == "yes") return {};
  return raft::unexpected<failure>({exit_refused, "not confirmed. Nothing was changed"});
}

bool has_password_file() {
  const char* const path = std::getenv("TROUPE_PASSWORD_FILE");
  return path != nullptr && *path != '\0';
}

std::optional<std::string> read_password(const std::string& whose, const char* variable) {
  const auto given = ask_for_password(whose, variable);
  if (given) return *given;
  std::cerr << "troupectl: " << given.error() << '\n';
  return std::nullopt;
}

raft::expected<std::optional<std::string>, failure> read_new_password(const std::string& whose) {
  const auto given = ask_for_password(whose, "TROUPE_PASSWORD");
  if (given) return *given;
  return raft::unexpected<failure>({exit_usage, given.error()});
}

}  // namespace troupe::apps
