// turn_reads: reads the turns that a shard has for workers. Independent of who gets them.
#pragma once

#include "durable/shard/handlers/handler_run.hpp"
#include "durable/turns.hpp"

namespace troupe::durable {

/// For a query's turn, the errors of check_request().
raft::expected<found_turns, error> read_turns(const run_scope& scope, const turn_search& search);

/// See turn_basis::digest. At level 3 `keys` is the last item's key, which identifies the history
/// up to that item. A lasting key can follow other items after a restore, so from level 4 on it is
/// the keys of all items.
std::uint64_t digest_of(std::string_view state, std::uint64_t tables_stamp, std::string_view keys);

}  // namespace troupe::durable
