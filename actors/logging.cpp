#include "actors/logging.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <atomic>
#include <mutex>

#include "actors/log_flood.hpp"
#include "actors/log_output.hpp"
#include "codec/utf8.hpp"

namespace troupe::actors {
namespace {

spdlog::level::level_enum level_of(severity how) {
  switch (how) {
    case severity::debug:
      return spdlog::level::debug;
    case severity::info:
      return spdlog::level::info;
    case severity::warning:
      return spdlog::level::warn;
    case severity::error:
      return spdlog::level::err;
    case severity::critical:
      return spdlog::level::critical;
  }
  return spdlog::level::info;
}

std::atomic<bool> has_node = false;

/// spdlog's initial logger writes to standard output and has no name.
bool is_wanted(const spdlog::logger& logger) {
  return has_node.load(std::memory_order_relaxed) || !logger.name().empty();
}

struct guarded_flood {
  std::mutex guard;
  log_flood lines;
};

guarded_flood& flood() {
  static guarded_flood all;
  return all;
}

/// Control characters, line separators, and the marks that change the direction of text.
bool is_control(unsigned long code) {
  return code < 0x20 || (code >= 0x7f && code <= 0x9f) || (code >= 0x2028 && code <= 0x202e) ||
         (code >= 0x2066 && code <= 0x2069);
}

/// Lines quote text from unauthenticated clients, which must not start a new line or control a
/// terminal. fmt's debug format cannot do this: version 9 fails an assertion on invalid UTF-8.
std::string escaped(std::string_view line) {
  std::string safe;
  while (!line.empty()) {
    const auto [code, size] = codec::first_character(line);
    if (size > 0 && !is_control(code)) {
      safe += line.substr(0, size);
      line.remove_prefix(size);
    } else {
      const unsigned byte = static_cast<unsigned char>(line.front());
      safe += byte == '\n' ? "\\n" : fmt::format("\\x{:02x}", byte);
      line.remove_prefix(1);
    }
  }
  return safe;
}

/// A more verbose log level disables the rate limit.
bool is_left_out(const spdlog::logger& logger, severity how, std::string_view format,
                 std::string_view line) {
  const bool always = how == severity::debug || how == severity::critical;
  if (always || logger.level() < spdlog::level::info) return false;
  auto& all = flood();
  const std::lock_guard lock(all.guard);
  return !all.lines.lets_through(format, line, how == severity::warning, clock::now());
}

}  // namespace

void log_as_node() {
  has_node = true;
}

void tell_of_left_out_lines() {
  std::vector<std::string> told;
  {
    auto& all = flood();
    const std::lock_guard lock(all.guard);
    told = all.lines.left_out(clock::now());
  }
  for (const auto& line : told) {
    spdlog::default_logger_raw()->log(spdlog::level::info, spdlog::string_view_t(line));
  }
}

void log_line(severity how, fmt::string_view format, fmt::format_args values) {
  auto* const logger = spdlog::default_logger_raw();
  const auto level = level_of(how);
  if (!logger->should_log(level) && !logger->should_backtrace()) return;
  if (!is_wanted(*logger)) return;
  const auto line = escaped(fmt::vformat(format, values));
  if (is_left_out(*logger, how, {format.data(), format.size()}, line)) return;
  logger->log(level, spdlog::string_view_t(line.data(), line.size()));
}

}  // namespace troupe::actors
