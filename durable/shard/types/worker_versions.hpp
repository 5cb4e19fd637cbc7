// worker_versions: which version of a worker app a shard runs, and the record of activations.
// Independent of pins and of who may ask.
//
// The stored schema never goes back, so every stored value and every message between shards fits
// it. After going back, a second row has the *earlier* schema, which the workers use. The first
// then also has the types and structs that have been removed since. So that nothing is deleted
// sooner, each of its lifetimes becomes the longest of its present value, the earlier version's and
// the newest version's. It has the earlier version's indexes, and as many of the newest as fit.
//
// While the second row exists, calls and results are checked against it, but only the newest schema
// says which parameters are required. An actor keeps its stored version and its unknown fields. A
// higher version deletes that row, as does an operator's declare_command without an earlier schema.
#pragma once

#include <string>

#include "durable/encoding/schema.hpp"
#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

/// `newest` with the indexes, expiry and periods of `earlier`.
schema with_options_of(schema newest, const schema& earlier);

/// Whether workers of `earlier` can run on what `newest` has stored. Errors: invalid_argument;
/// refused if a field was retired.
[[nodiscard]] error check_going_back(const schema& newest, const schema& earlier,
                                     removals rule = removals::forbidden);

/// Whether `extended` could be the next version of `stored`. Error: invalid_argument.
[[nodiscard]] error check_extension(const schema& stored, schema extended);

/// Stores the schemas of a command that has passed the checks. Returns false if it changes nothing.
bool activate_version(shard_write& w, const declare_command& declare);

/// Only shard 0 has the history and the older schemas.
versions_reply read_versions(const state_view& view);

}  // namespace troupe::durable
