#include "http/actors/across_shards.hpp"

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>

#include "actors/gather.hpp"

namespace troupe::http {
namespace {

/// Merges each reply as it arrives, so that only one page is kept. `send(shard, completion)` asks
/// one shard, and `merge(Reply& total, Reply more)` adds its reply to the earlier ones.
template <class Reply, class Send, class Merge>
void gather_replies(std::uint32_t shard_count, const Send& send, Merge merge, completion done) {
  if (shard_count == 1) return send(0, std::move(done));
  struct merged {
    std::uint32_t replies = 0;
    std::optional<Reply> total;
    error failure{error_code::outcome_unknown, "a shard did not reply", {}};
  };
  const actors::gather<merged> all([shard_count, done = std::move(done)](const merged& found) {
    if (found.replies < shard_count) return done(raft::unexpected(found.failure));
    done(troupe::response{raft::bytes(durable::encode_reply(*found.total)), {}, {}});
  });
  const auto add = [merge](merged& found, const result& r) {
    using decoded = raft::expected<Reply, error>;
    auto reply =
        r ? durable::decode_reply<Reply>(r->data.view()) : decoded(raft::unexpected(r.error()));
    if (!reply) {
      found.failure = std::move(reply).error();
    } else if (found.replies++ == 0) {
      found.total = *std::move(reply);
    } else {
      merge(*found.total, *std::move(reply));
    }
  };
  for (std::uint32_t shard = 0; shard < shard_count; ++shard) send(shard, all.callback(add));
}

template <class Reply, class Merge>
void gather_queries(durable::hosted_app& app, const durable::shard_query& query,
                    const query_options& options, Merge merge, completion done) {
  const auto send = [&](std::uint32_t shard, completion then) {
    app.query(shard, query, options, std::move(then));
  };
  gather_replies<Reply>(app.shard_count(), send, merge, std::move(done));
}

template <class Item>
void append_items(std::vector<Item>& to, std::vector<Item> more) {
  std::ranges::move(more, std::back_inserter(to));
}

std::uint64_t listed_id(const durable::work_item& item) {
  return item.dead_letter_id != 0 ? item.dead_letter_id : item.id;
}

/// Like merge_pages().
void merge_work(durable::work_reply& total, durable::work_reply more, std::uint32_t limit) {
  constexpr std::size_t payload_bytes_max = 4U << 20U;
  if (!total.has_more || (more.has_more && more.next < total.next)) {
    total.has_more = more.has_more;
    total.next = more.next;
  }
  auto& items = total.items;
  append_items(items, std::move(more.items));
  std::ranges::sort(items, {}, listed_id);
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < items.size(); ++i) {
    const auto id = listed_id(items[i]);
    const bool is_beyond = total.has_more && id >= total.next;
    if (is_beyond || i == limit || bytes > payload_bytes_max) {
      if (!is_beyond) total.next = id;
      total.has_more = true;
      return items.resize(i);
    }
    bytes += items[i].payload.size();
  }
}

/// Keeps the `limit` longest pauses for each reason.
void merge_paused(durable::paused_reply& total, durable::paused_reply more, std::uint32_t limit) {
  append_items(more.actors, std::exchange(total.actors, {}));
  std::ranges::sort(more.actors, {}, [](const durable::backlog& b) {
    return std::tie(b.pause, b.paused_ms, b.actor);
  });
  auto& kept = total.actors;
  for (auto& one : more.actors) {
    if (kept.size() < limit || kept[kept.size() - limit].pause != one.pause) {
      kept.push_back(std::move(one));
    }
  }
}

}  // namespace

void query_all_shards(durable::hosted_app& app, const durable::actors_query& query,
                      const query_options& options, completion done) {
  query_all_shards(app, query, options, query.limit, std::move(done));
}

void query_all_shards(durable::hosted_app& app, const durable::actors_query& query,
                      const query_options& options, std::uint32_t total_limit, completion done) {
  const auto merge = [total_limit](auto& total, auto more) {
    durable::merge_pages(total, std::move(more), total_limit);
  };
  gather_queries<durable::actors_reply>(app, query, options, merge, std::move(done));
}

void query_all_shards(durable::hosted_app& app, const durable::shard_query& query,
                      std::uint32_t limit, const query_options& options, completion done) {
  const auto merge = [limit](auto& total, auto more) { merge_work(total, std::move(more), limit); };
  gather_queries<durable::work_reply>(app, query, options, merge, std::move(done));
}

void query_all_shards(durable::hosted_app& app, const durable::paused_query& query,
                      const query_options& options, completion done) {
  const auto merge = [limit = query.limit](auto& total, auto more) {
    merge_paused(total, std::move(more), limit);
  };
  gather_queries<durable::paused_reply>(app, query, options, merge, std::move(done));
}

void control_all_shards(durable::hosted_app& app, const durable::control_command& command,
                        const propose_options& options, completion done) {
  const auto send = [&](std::uint32_t shard, completion then) {
    app.propose(shard, command, options, std::move(then));
  };
  const auto merge = [](auto& total, const auto& more) { total.count += more.count; };
  gather_replies<durable::control_reply>(app.shard_count(), send, merge, std::move(done));
}

void propose_to_all_shards(durable::hosted_app& app, const durable::shard_command& command,
                           const propose_options& options, completion done) {
  const auto send = [&](std::uint32_t shard, completion then) {
    app.propose(shard, command, options, std::move(then));
  };
  const auto merge = [](durable::shard_status& total, const durable::shard_status& more) {
    total.now_ms = std::max(total.now_ms, more.now_ms);
    total.dead_letters.count += more.dead_letters.count;
  };
  gather_replies<durable::shard_status>(app.shard_count(), send, merge, std::move(done));
}

}  // namespace troupe::http
