// history: plans the writes that reproduce a configuration's Nacos history in Troupe. Independent
// of servers and contents.
//
// An update or removal row holds the previous content, so the content that a change wrote is in the
// next row, or is the current content.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::apps::importing {

/// Nodes replace a future time with their own.
constexpr std::int64_t unknown_time_ms = INT64_MAX;

struct change {
  std::uint64_t id = 0;  ///< of its row in Nacos; later changes have higher ones
  std::int64_t time_ms = unknown_time_ms;
  std::string user{};
  std::string address{};
};

struct replay_step {
  change made;
  std::optional<std::uint64_t> content_row;  ///< the row with the content; none for a removal
};

struct replay_plan {
  std::vector<replay_step> earlier;  ///< oldest first
  change last;                       ///< wrote the current content
};

/// `rows` and `current` are as Nacos serves them. Changes up to `known` were replayed before.
replay_plan plan_replay(const nlohmann::json& rows, const nlohmann::json& current,
                        std::optional<std::uint64_t> known);

/// "192.0.2.7 (Nacos change 812)". Stored in histories: do not change.
std::string marked_address(const change& c);
std::optional<std::uint64_t> change_in(std::string_view address);

}  // namespace troupe::apps::importing
