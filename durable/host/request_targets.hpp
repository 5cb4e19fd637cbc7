// request_targets: which actor a request to a shard is for, and whether it may wait. Independent of
// where that actor is.
#pragma once

#include <optional>
#include <string_view>

#include "durable/protocol.hpp"

namespace troupe::durable {

// Null if the request is for a whole shard.
const actor_address* actor_in(const shard_command& command);
const actor_address* actor_in(const shard_query& query);
/// The run whose journal the query reads, if any.
std::optional<actor_address> run_in(const shard_query& query);

// For app_spec::may_wait.
bool is_waiting_poll(std::string_view request);
bool may_wait_for_worker(std::string_view request);

}  // namespace troupe::durable
