// engine_choice: whether a version of a worker app gets live runs (docs/specification/runs.md).
// Independent of how the stored schemas are read.
#pragma once

#include <cstdint>

#include "durable/protocol.hpp"

namespace troupe::durable {

/// The engine belongs to a version, and every later version has it too. `is_supported`: the
/// cluster has feature::live_runs.
[[nodiscard]] bool may_have_live_runs(std::uint32_t version, const versions_reply& all,
                                      bool is_supported);

}  // namespace troupe::durable
