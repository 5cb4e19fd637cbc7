// history: which writes give a configuration in Troupe the history that it has in Nacos. Knows
// nothing of servers and contents.
//
// A row of an update or a removal holds the content before it, so what a change wrote is found in
// the next row, or is what stands today.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::apps::moving {

/// Nodes put their own time in the place of a later one.
constexpr std::int64_t unknown_time_ms = INT64_MAX;

struct change {
  std::uint64_t id = 0;  ///< of its row in Nacos; later changes have higher ones
  std::int64_t time_ms = unknown_time_ms;
  std::string user{};
  std::string address{};
};

struct replay_step {
  change made;
  std::optional<std::uint64_t> content_row;  ///< has what was written; nothing: a removal
};

struct replay_plan {
  std::vector<replay_step> earlier;  ///< oldest first
  change last;                       ///< wrote what stands today
};

/// `rows` and `current` are as Nacos serves them. Changes up to `known` were replayed before.
replay_plan plan_replay(const nlohmann::json& rows, const nlohmann::json& current,
                        std::optional<std::uint64_t> known);

/// "192.0.2.7 (Nacos change 812)". Stored in histories: do not change.
std::string marked_address(const change& c);
std::optional<std::uint64_t> change_in(std::string_view address);

}  // namespace troupe::apps::moving
