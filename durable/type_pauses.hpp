// type_pauses: which types of an app an operator has paused. No code of such a type starts, except
// its queries. Independent of rows; see also shard/handlers/paused_types.cpp.
//
// The pause of the whole app and those of its types are independent of each other.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "durable/protocol.hpp"

namespace troupe::durable {

/// The pause of an app leaves out its limits, so that paused runs can return their permits.
[[nodiscard]] bool covers_type(const type_pause& pause, std::string_view type);
[[nodiscard]] bool is_type_paused(const shard_status& status, std::string_view type);
[[nodiscard]] bool has_pause_reviews(const shard_status& status);

/// An empty type is the whole app. Does nothing if it is already in that state.
void set_type_paused(shard_status& status, const std::string& type, bool is_paused);

/// How much of the time since `from_ms` the type has spent in its own last pause and in the app's.
[[nodiscard]] std::uint64_t paused_ms_since(const shard_status& status, std::string_view type,
                                            std::uint64_t from_ms);

/// Adds another shard's pauses. A type is paused if it is in either, and its review starts again.
void merge_type_pauses(std::vector<type_pause>& all, const std::vector<type_pause>& more);

}  // namespace troupe::durable
