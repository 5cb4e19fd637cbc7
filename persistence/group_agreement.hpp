// group_agreement: a group's feature level and cluster ID, as a record beside its data. It takes
// effect at the applied index and is part of snapshots, so it is the same on every replica.
// Independent of how levels are raised and what they allow; see codec/group_level.hpp.
#pragma once

#include "codec/group_level.hpp"
#include "troupe/processor.hpp"

namespace troupe::persistence {

/// The record's key. On disk: do not change.
inline constexpr std::string_view agreement_key = "level";

/// `own` are the group's own records. Defaults to the first level and no cluster ID.
codec::agreement agreement_of(const state_view& own);
/// Applies a `level` entry. A level is never lowered, and a cluster ID never changed.
void agree(state_batch& own, const codec::agreement& on);

}  // namespace troupe::persistence
