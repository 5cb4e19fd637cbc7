// query_run: serves one query from a shard's committed state. Writes nothing.
#pragma once

#include "durable/shard/handlers/handler_run.hpp"

namespace troupe::durable {

reply run_query(const run_scope& scope, const schema& active, const shard_query& query);

}  // namespace troupe::durable
