// logging: writes a line to the node's log. Formatting is behind one non-template function:
// spdlog's templates would copy the whole formatter into every file that logs, a third of its
// compile time. Independent of the log's destination.
#pragma once

#include <fmt/core.h>

#include <cstdint>

namespace troupe::actors {

enum class severity : std::uint8_t { debug, info, warning, error, critical };

/// Writes to spdlog's default logger if this severity is enabled.
void log_line(severity how, fmt::string_view format, fmt::format_args values);

template <class... Values>
void log_as(severity how, fmt::format_string<Values...> format, Values&&... values) {
  log_line(how, format, fmt::make_format_args(values...));
}
template <class... Values>
void log_debug(fmt::format_string<Values...> format, Values&&... values) {
  log_line(severity::debug, format, fmt::make_format_args(values...));
}
template <class... Values>
void log_info(fmt::format_string<Values...> format, Values&&... values) {
  log_line(severity::info, format, fmt::make_format_args(values...));
}
template <class... Values>
void log_warning(fmt::format_string<Values...> format, Values&&... values) {
  log_line(severity::warning, format, fmt::make_format_args(values...));
}
template <class... Values>
void log_error(fmt::format_string<Values...> format, Values&&... values) {
  log_line(severity::error, format, fmt::make_format_args(values...));
}
template <class... Values>
void log_critical(fmt::format_string<Values...> format, Values&&... values) {
  log_line(severity::critical, format, fmt::make_format_args(values...));
}

}  // namespace troupe::actors
