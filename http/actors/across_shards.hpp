// across_shards: sends one request to every shard of an app, and merges their pages. Independent of
// HTTP.
#pragma once

#include <cstdint>
#include <memory>

#include "durable/host/hosted_app.hpp"

namespace troupe::http {

// Each completes like a request to an app with one shard, or with the error of any shard.

/// Reply: actors_reply.
void query_all_shards(durable::hosted_app& app, const durable::actors_query& query,
                      const query_options& options, completion done);
/// The same, for a page of up to `total_limit` keys, of which each shard gives up to `query.limit`.
void query_all_shards(durable::hosted_app& app, const durable::actors_query& query,
                      const query_options& options, std::uint32_t total_limit, completion done);
/// For effects_query and dead_letters_query. Reply: work_reply.
void query_all_shards(durable::hosted_app& app, const durable::shard_query& query,
                      std::uint32_t limit, const query_options& options, completion done);
/// Reply: paused_reply.
void query_all_shards(durable::hosted_app& app, const durable::paused_query& query,
                      const query_options& options, completion done);
/// Reply: control_reply, with the sum of `count`.
void control_all_shards(durable::hosted_app& app, const durable::control_command& command,
                        const propose_options& options, completion done);
/// Reply: shard_status, with the highest `now_ms` and the sum of `dead_letters`.
void propose_to_all_shards(durable::hosted_app& app, const durable::shard_command& command,
                           const propose_options& options, completion done);

}  // namespace troupe::http
