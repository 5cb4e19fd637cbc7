// recent_events: the latest changes that this process has seen, for the console's overview. They
// are kept only in memory. Thread-safe. Independent of how they are collected and shown.
//
// Limit: recent_events_max of each kind, so that a burst of one kind does not displace the others.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::actors {

/// http/health/activity_extension.cpp describes the value and the subjects of each.
enum class event_kind : std::uint8_t {
  start,
  disconnect,
  reconnect,
  election,
  move,
  version,
  level,
  command,
  created,
  removed,
  repaired,
  moved,
};
std::string_view name_of(event_kind kind);

inline constexpr std::size_t recent_events_max = 20;
inline constexpr std::size_t event_subjects_max = 5;
inline constexpr std::size_t event_text_bytes_max = 200;

struct recent_event {
  event_kind kind{};
  std::uint64_t time_ms = 0;  ///< of the first occurrence, by the system clock
  std::string value{};
  std::vector<std::string> subjects{};  ///< the first distinct ones
  std::uint64_t count = 0;              ///< of occurrences
  std::uint64_t last_ms = 0;            ///< the time of the last one
  std::chrono::milliseconds longest_pause{};
};

/// A repeat of a kind's latest value within five seconds is counted in that event. Elections and
/// changes of groups come by the thousand, so they are counted in any event with their value whose
/// last occurrence is under 30 s old. Longer texts are cut at event_text_bytes_max.
void note_event(event_kind kind, std::string_view value, std::string_view subject = {},
                std::chrono::milliseconds pause = {});

/// By kind, and then oldest first.
std::vector<recent_event> recent_events();

}  // namespace troupe::actors
