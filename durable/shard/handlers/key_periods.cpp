#include "durable/shard/handlers/key_periods.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <new>

#include "persistence/big_endian.hpp"
#include "persistence/prefix_discard.hpp"

namespace troupe::durable {

struct period_row {
  std::uint64_t before_end_ms = 0;  ///< the key expires this long before its period ends
  idempotency_record record{};
};

void fields(auto& f, codec::is<period_row> auto& m) {
  f("before_end_ms", m.before_end_ms);
  f("record", m.record);
}

namespace {

constexpr std::uint32_t slot_count = 1U << 16U;
constexpr std::size_t key_hash_bytes = 14;
/// A period of up to about 3,000 ordinary keys is cheaper to erase row by row.
constexpr std::uint64_t erased_period_bytes_max = 256U << 10U;
/// Discarding a period costs a flush.
constexpr std::uint64_t period_ms_min = 60'000;

std::string prefix_of_period(const key_period& period) {
  return row_key(row_kind::period_key, period.id);
}

}  // namespace

/// The hash is cryptographic, so that no caller can construct a key that matches another's.
std::string period_key_id(const shard_write& w, const actor_address& actor, std::string_view name) {
  // EVP_sha256() alone would be looked up again for every hash.
  static const EVP_MD* const fetched = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  std::array<unsigned char, EVP_MAX_MD_SIZE> hash{};
  if (EVP_Digest(name.data(), name.size(), hash.data(), nullptr,
                 fetched != nullptr ? fetched : EVP_sha256(), nullptr) != 1) {
    throw std::bad_alloc();  // the entry must be applied again, not rejected on this node alone
  }
  const auto separator = w.active == nullptr ? "" : separator_of(*w.active, actor.type);
  std::string id;
  persistence::append_big_endian(
      id, static_cast<std::uint16_t>(shard_of(actor.type, actor.key, slot_count, separator)));
  return id.append(hash.begin(), hash.begin() + key_hash_bytes);
}

std::optional<idempotency_record> find_in_periods(const shard_write& w, std::string_view id) {
  const auto& periods = w.record.key_periods;
  for (auto at = periods.rbegin(); at != periods.rend() && at->end_ms > w.now_ms(); ++at) {
    auto row = find_row<period_row>(w.batch, prefix_of_period(*at).append(id));
    if (row && at->end_ms - row->before_end_ms > w.now_ms()) return std::move(row->record);
  }
  return std::nullopt;
}

/// A period is at least as long as the time to live, so a new key is looked up in only two of them.
void store_in_period(shard_write& w, std::string_view id, idempotency_record record,
                     std::uint64_t ttl_ms) {
  const auto expires_ms = w.now_ms() + ttl_ms;
  const auto length_ms = std::max(ttl_ms, period_ms_min);
  const auto end_ms = (expires_ms + length_ms - 1) / length_ms * length_ms;
  auto& periods = w.record.key_periods;
  auto period = std::ranges::lower_bound(periods, end_ms, {}, &key_period::end_ms);
  if (period == periods.end() || period->end_ms != end_ms) {
    // An end can recur after the time was reset, but a discarded prefix must not.
    period = periods.insert(period, {.end_ms = end_ms, .id = w.take_id()});
  }
  const auto key = prefix_of_period(*period).append(id);
  const auto value = encode_fields(period_row{end_ms - expires_ms, std::move(record)});
  w.batch.put(key, value);
  add_to(period->keys, key.size() + value.size());
  add_to(w.record.status.idempotency_keys, key.size() + value.size());
}

void expire_period(shard_write& w) {
  auto& periods = w.record.key_periods;
  if (periods.empty() || periods.front().end_ms > w.now_ms()) return;
  const auto ended = periods.front();
  periods.erase(periods.begin());
  if (ended.keys.bytes > erased_period_bytes_max) {
    persistence::discard_prefix(w.batch, prefix_of_period(ended));
  } else {
    persistence::erase_prefix(w.batch, prefix_of_period(ended));
  }
  w.record.status.idempotency_keys.count -= ended.keys.count;
  w.record.status.idempotency_keys.bytes -= ended.keys.bytes;
}

std::uint64_t keys_in_periods(const shard_record& shard) {
  std::uint64_t count = 0;
  for (const auto& period : shard.key_periods) count += period.keys.count;
  return count;
}

}  // namespace troupe::durable
