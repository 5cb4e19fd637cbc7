// client_list: serves a native client's list of a resharded app. Independent of which apps those
// are.
//
// A client asks the shards that it knows, and merges their pages. After an app has grown from two
// shards to four, the first two still respond, and a client of 0.3.0 does not check the count. So
// shard 0 responds for the whole app, and the others with an empty page. That suits every count.
#pragma once

#include <cstdint>

#include "durable/host/hosted_app.hpp"

namespace troupe::durable {

/// The response is an actors_reply.
void list_for_client(hosted_app& app, std::uint32_t asked_shard, const actors_query& query,
                     const query_options& options, completion done);

}  // namespace troupe::durable
