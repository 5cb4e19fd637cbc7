// turn_reads: reads the turns that a shard has for workers. Independent of who gets them.
#pragma once

#include "durable/shard/handler_run.hpp"
#include "durable/turns.hpp"

namespace troupe::durable {

/// For a query's turn, the errors of check_request().
raft::expected<found_turns, error> read_turns(const run_scope& scope, const turn_search& search);

/// See turn_basis::digest.
std::uint64_t digest_of(std::string_view state, std::string_view last_key);

}  // namespace troupe::durable
