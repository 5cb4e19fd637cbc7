// hot_kinds: the rows that entries read by key, again and again or soon after writing them.
#pragma once

#include <cstdint>

#include "durable/shard/storage/rows.hpp"
#include "persistence/hot_keys.hpp"

namespace troupe::durable {

inline persistence::hot_keys hot_keys_of_shard(std::uint32_t shard_count) {
  constexpr std::uint64_t app_bytes_max = 64U << 20U;
  persistence::hot_keys keys{.bytes_max = app_bytes_max / shard_count};
  for (const auto kind :
       {row_kind::actor, row_kind::backlog, row_kind::channel, row_kind::inbox, row_kind::lane,
        row_kind::outgoing, row_kind::shard, row_kind::table_type, row_kind::type_options}) {
    keys.first_bytes.set(static_cast<unsigned char>(kind));
  }
  return keys;
}

}  // namespace troupe::durable
