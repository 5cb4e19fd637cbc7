// group_foundings: the `founding` entries that a group has applied, as one record beside its data.
// The record is part of snapshots, so every replica agrees on which entry came first.
#pragma once

#include <string_view>

#include "codec/founding.hpp"
#include "troupe/processor.hpp"

namespace troupe::persistence {

/// The record's key. On disk: do not change.
inline constexpr std::string_view foundings_key = "foundings";

/// `own` are the group's own records.
codec::founding_state foundings_in(const state_view& own);
/// Applies a `founding` entry: for each group, the first entry since its last removal counts. Once
/// a group has founded the directory, only the directory founds groups, so it ignores later
/// entries.
void record_foundings(state_batch& own, std::string_view entry);

}  // namespace troupe::persistence
