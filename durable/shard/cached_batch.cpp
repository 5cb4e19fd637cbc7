#include "durable/shard/cached_batch.hpp"

#include <utility>

namespace troupe::durable {
namespace {

bool is_actor_key(std::string_view key) {
  return key.starts_with(static_cast<char>(row_kind::actor));
}

}  // namespace

cached_batch::cached_batch(state_batch& stored, shard_cache& cache)
    : stored_(stored), cache_(cache) {
  auto row = stored.get(row_key(row_kind::shard));
  if (row && row == cache.shard_row) return;
  cache.shard_row.reset();
  cache.actors.clear();
  cache.record = row ? decode_row<shard_record>(*row) : shard_record{};
  cache.shard_row = std::move(row);
}

void cached_batch::keep(const shard_record& record) {
  cache_.record = record;
  cache_.shard_row = std::move(written_shard_row_);
}

std::optional<std::string> cached_batch::get(std::string_view key) const {
  if (!is_actor_key(key)) return stored_.get(key);
  if (const auto cached = cache_.actors.find(key)) return std::string(*cached);
  auto value = stored_.get(key);
  // A missing row is not cached, because a failed read looks the same.
  if (value) cache_.actors.store(key, *value);
  return value;
}

void cached_batch::put(std::string_view key, std::string_view value) {
  stored_.put(key, value);
  if (key.starts_with(static_cast<char>(row_kind::shard))) written_shard_row_ = value;
  if (!is_actor_key(key)) return;
  cache_.shard_row.reset();
  cache_.actors.store(key, value);
}

void cached_batch::erase(std::string_view key) {
  stored_.erase(key);
  if (is_actor_key(key)) cache_.actors.erase(key);
}

}  // namespace troupe::durable
