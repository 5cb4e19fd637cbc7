// run_progress: the value with which a run shows how far it has got. It is one row beside the
// journal, so it outlasts a restart and uses none of the journal's space. Independent of its type.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "durable/app_definition.hpp"

namespace troupe::durable {

/// Of the field in the status and the event of a workflow that declares progress.
inline constexpr std::string_view progress_name = "progress";
/// A status with it and the run's result must fit into a response.
inline constexpr std::size_t progress_bytes_max = std::size_t{16} << 10U;

/// Stores and publishes the value, unless it is the stored one, as after a replay. Throws
/// handler_failure below level 5 or above progress_bytes_max.
void store_progress(context_backend& backend, std::string_view encoded);
void erase_progress(context_backend& backend);
/// Empty if the run has stored none.
std::string load_progress(const context_backend& backend);
/// What store_progress() publishes.
std::string progress_event(std::string_view encoded);

}  // namespace troupe::durable
