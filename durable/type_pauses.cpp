#include "durable/type_pauses.hpp"

#include <algorithm>

namespace troupe::durable {

bool covers_type(const type_pause& pause, std::string_view type) {
  return pause.type.empty() ? type != limit_type : type == pause.type;
}

bool is_type_paused(const shard_status& status, std::string_view type) {
  return std::ranges::any_of(status.type_pauses, [&](const type_pause& pause) {
    return pause.is_active() && covers_type(pause, type);
  });
}

bool has_pause_reviews(const shard_status& status) {
  return std::ranges::any_of(status.type_pauses,
                             [](const type_pause& pause) { return pause.review_from.has_value(); });
}

void set_type_paused(shard_status& status, const std::string& type, bool is_paused) {
  auto& all = status.type_pauses;
  const auto found = std::ranges::find(all, type, &type_pause::type);
  if (is_paused == (found != all.end() && found->is_active())) return;
  auto& pause = found != all.end() ? *found : all.emplace_back(type_pause{type});
  if (is_paused) pause.since_ms = status.now_ms;
  pause.until_ms = is_paused ? never_ms : status.now_ms;
  pause.review_from = "";
}

std::uint64_t paused_ms_since(const shard_status& status, std::string_view type,
                              std::uint64_t from_ms) {
  std::uint64_t total_ms = 0;
  for (const auto& pause : status.type_pauses) {
    const auto start_ms = std::max(pause.since_ms, from_ms);
    const auto end_ms = std::min(pause.until_ms, status.now_ms);
    if (covers_type(pause, type) && start_ms < end_ms) total_ms += end_ms - start_ms;
  }
  return std::min(total_ms, status.now_ms - std::min(status.now_ms, from_ms));  // they may overlap
}

void merge_type_pauses(std::vector<type_pause>& all, const std::vector<type_pause>& more) {
  for (const auto& one : more) {
    const auto found = std::ranges::find(all, one.type, &type_pause::type);
    auto& kept = found != all.end() ? *found : all.emplace_back(one);
    if (one.until_ms > kept.until_ms) kept = one;
    kept.review_from = "";
  }
}

}  // namespace troupe::durable
