#include "durable/shard/storage/cached_batch.hpp"

#include <utility>

#include "durable/shard/storage/restore_mark.hpp"

namespace troupe::durable {
namespace {

bool is_cached(std::string_view key) {
  return key.starts_with(static_cast<char>(row_kind::actor)) ||
         key.starts_with(static_cast<char>(row_kind::lane)) ||
         key.starts_with(static_cast<char>(row_kind::table_type)) ||
         key.starts_with(static_cast<char>(row_kind::type_options)) ||
         key.starts_with(static_cast<char>(row_kind::backlog)) ||
         key.starts_with(static_cast<char>(row_kind::mail_queue)) ||
         key.starts_with(static_cast<char>(row_kind::channel));
}

}  // namespace

cached_batch::cached_batch(state_batch& stored, shard_cache& cache, raft::log_index index)
    : stored_(stored), cache_(cache) {
  const bool follows = std::exchange(cache.last_index, index.value()) + 1 == index.value();
  if (cache.is_valid && follows) return;
  const auto row = stored.get(row_key(row_kind::shard));
  if (!std::exchange(cache.is_valid, false) || row != encode_fields(cache.record)) {
    cache.rows.clear();
    cache.record = row ? decode_row<shard_record>(*row) : shard_record{};
  }
  // It changes without the shard row.
  cache.record.status.restore = load_restore_mark(stored);
  cache.is_valid = row.has_value();
}

void cached_batch::keep(shard_record&& record) {
  cache_.record = std::move(record);
  cache_.is_valid = true;
}

std::optional<std::string> cached_batch::get(std::string_view key) const {
  if (!is_cached(key)) return stored_.get(key);
  if (const auto cached = cache_.rows.find(key)) return std::string(*cached);
  auto value = stored_.get(key);
  // A missing row is not cached, because a failed read looks the same.
  if (value) cache_.rows.store(key, *value);
  return value;
}

void cached_batch::put(std::string_view key, std::string_view value) {
  stored_.put(key, value);
  if (!is_cached(key)) return;
  cache_.is_valid = false;
  cache_.rows.store(key, value);
}

void cached_batch::erase(std::string_view key) {
  stored_.erase(key);
  if (is_cached(key)) cache_.rows.erase(key);
}

}  // namespace troupe::durable
