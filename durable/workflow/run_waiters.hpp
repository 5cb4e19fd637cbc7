// run_waiters: the open requests of other runs for this run's result. They are rows beside the
// journal, so they outlast a restart. Independent of how a run ends. From level 5.
//
//   bound   run_waiters_max; further requests are rejected
#pragma once

#include <cstdint>
#include <string_view>

#include "durable/app_definition.hpp"

namespace troupe::durable {

inline constexpr std::uint32_t run_waiters_max = 10'000;

[[nodiscard]] std::uint32_t count_waiters(const context_backend& backend);
/// `response` lacks only its payload or failure.
void add_waiter(context_backend& backend, const work_item& response);
/// Sends as many of the responses as one command may, and removes their rows.
void respond_to_waiters(context_backend& backend, std::string_view result, const error& failure);

}  // namespace troupe::durable
