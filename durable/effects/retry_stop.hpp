// retry_stop: the built-in effect that ends another effect's retries. From level 4.
//
// Only a shard's leader knows whether an attempt is running, so a handler cannot end the retries
// itself without losing that attempt's outcome. It starts this effect, whose request is the other's
// ID in decimal. The leader gives the other no further attempt, and ends this one after it.
#pragma once

#include <string_view>

namespace troupe::durable {

inline constexpr std::string_view retry_stop_name = "troupe_stop_retries";
/// From level 5, this may follow the ID. The stop then applies only to an effect whose first
/// attempt must wait for its type's `concurrency`.
inline constexpr std::string_view only_if_queued = " queued";

/// From level 5, a built-in effect with the same request ends the other effect's wait: it has got a
/// permit of its rate, or an operator wants its next attempt now.
inline constexpr std::string_view retry_wake_name = "troupe_wake_retry";

}  // namespace troupe::durable
