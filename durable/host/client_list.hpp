// client_list: serves a native client's list of a resharded app. Independent of which apps those
// are.
//
// A client asks each shard, on any node, and merges their pages. On a node of 0.6.0, shard 0 of
// such an app responds for the whole app, and the others with an empty page. All nodes must divide
// the keys in the same way, or a list during a rolling upgrade would miss or repeat some.
#pragma once

#include <cstdint>

#include "durable/host/hosted_app.hpp"

namespace troupe::durable {

/// The response is an actors_reply.
void list_for_client(hosted_app& app, std::uint32_t asked_shard, const actors_query& query,
                     const query_options& options, completion done);

}  // namespace troupe::durable
