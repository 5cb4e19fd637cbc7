// gathered_pages: merges the shards' responses to one actors_query. Independent of who asks them.
#pragma once

#include <cstdint>
#include <utility>

#include "durable/protocol.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

struct gathered_pages {
  std::uint32_t replies = 0;
  actors_reply total{};
  error failure{error_code::unreachable, "a shard did not reply", {}};

  void add(const result& r, std::uint32_t limit) {
    auto page = r ? decode_reply<actors_reply>(r->data.view()) : raft::unexpected(r.error());
    if (!page) {
      failure = std::move(page).error();
      return;
    }
    ++replies;
    merge_pages(total, *std::move(page), limit);
  }
};

}  // namespace troupe::durable
