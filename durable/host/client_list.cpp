#include "durable/host/client_list.hpp"

#include <utility>

#include "actors/gather.hpp"
#include "durable/api/gathered_pages.hpp"

namespace troupe::durable {

void list_for_client(hosted_app& app, std::uint32_t asked_shard, const actors_query& query,
                     const query_options& options, completion done) {
  const auto count = asked_shard == 0 ? app.shard_count() : 0U;
  const actors::gather<gathered_pages> all([count, done = std::move(done)](const auto& pages) {
    if (pages.replies < count) return done(raft::unexpected(pages.failure));
    done(response{raft::bytes(encode_reply(pages.total)), {}, {}});
  });
  const auto add = [limit = query.limit](auto& pages, const result& r) { pages.add(r, limit); };
  for (std::uint32_t shard = 0; shard < count; ++shard) {
    app.query(shard, query, options, all.callback(add));
  }
}

}  // namespace troupe::durable
