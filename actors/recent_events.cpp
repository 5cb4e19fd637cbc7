#include "actors/recent_events.hpp"

#include <algorithm>
#include <array>
#include <mutex>

#include "actors/system_clock.hpp"

namespace troupe::actors {
namespace {

constexpr std::array event_kind_names{"start",   "disconnect", "reconnect", "election",
                                      "move",    "version",    "level",     "command",
                                      "created", "removed",    "repaired",  "moved"};
constexpr std::uint64_t event_repeat_ms = 5'000;
constexpr std::uint64_t event_burst_gap_ms = 30'000;

struct event_lists {
  std::mutex guard;
  std::array<std::vector<recent_event>, event_kind_names.size()> by_kind;
};

/// Never destroyed, because a node's threads may outlive main().
event_lists& noted_events() {
  static auto* const all = new event_lists;
  return *all;
}

/// The event in which an occurrence of `value` is counted; null if it starts a new one.
recent_event* event_to_continue(std::vector<recent_event>& list, std::string_view value,
                                std::uint64_t now_ms) {
  const auto same = std::ranges::find(list.rbegin(), list.rend(), value, &recent_event::value);
  if (same == list.rend()) return nullptr;
  const bool comes_in_bursts =
      same->kind == event_kind::election || same->kind >= event_kind::created;
  const bool continues = comes_in_bursts
                             ? now_ms - same->last_ms <= event_burst_gap_ms
                             : same == list.rbegin() && now_ms - same->time_ms <= event_repeat_ms;
  return continues ? &*same : nullptr;
}

}  // namespace

std::string_view name_of(event_kind kind) {
  return event_kind_names.at(static_cast<std::size_t>(kind));
}

void note_event(event_kind kind, std::string_view value, std::string_view subject,
                std::chrono::milliseconds pause) {
  value = value.substr(0, event_text_bytes_max);
  subject = subject.substr(0, event_text_bytes_max);
  auto& all = noted_events();
  const std::scoped_lock lock(all.guard);
  const auto now_ms = system_now_ms();
  auto& list = all.by_kind.at(static_cast<std::size_t>(kind));
  auto* found = event_to_continue(list, value, now_ms);
  if (found == nullptr) {
    if (list.size() == recent_events_max) list.erase(list.begin());
    list.push_back({.kind = kind, .time_ms = now_ms, .value = std::string(value)});
    found = &list.back();
  }
  auto& event = *found;
  ++event.count;
  event.last_ms = now_ms;
  event.longest_pause = std::max(event.longest_pause, pause);
  if (!subject.empty() && event.subjects.size() < event_subjects_max &&
      std::ranges::find(event.subjects, subject) == event.subjects.end()) {
    event.subjects.emplace_back(subject);
  }
}

std::vector<recent_event> recent_events() {
  auto& all = noted_events();
  const std::scoped_lock lock(all.guard);
  std::vector<recent_event> events;
  for (const auto& list : all.by_kind) events.insert(events.end(), list.begin(), list.end());
  return events;
}

}  // namespace troupe::actors
