#include "processors/kv/records.hpp"

#include <algorithm>
#include <utility>

#include "processors/fixed_width.hpp"

namespace troupe::processors::kv {
namespace {

// On disk: do not change.
constexpr char key_space = 'k';
constexpr char plain_record = 1;
constexpr char expiring_record = 2;

record decode_or_throw(std::string_view stored) {
  const auto found = decode_record(stored);
  if (!found) throw unknown_record();
  return *found;
}

void append_record(std::string& out, const record& stored) {
  out.push_back(stored.expires_ms == 0 ? plain_record : expiring_record);
  append_fixed(out, stored.version.value());
  if (stored.expires_ms != 0) append_fixed(out, stored.expires_ms);
  out.append(stored.value);
}

}  // namespace

std::string state_key(std::string_view key) {
  std::string out;
  out.reserve(key.size() + 1);
  out.push_back(key_space);
  out.append(key);
  return out;
}

std::string encode_record(const record& stored) {
  std::string out;
  out.reserve(1 + 2 * fixed_bytes + stored.value.size());
  append_record(out, stored);
  return out;
}

void put_record(state_batch& batch, std::string_view key, const record& stored) {
  constexpr std::size_t kept_bytes_max = 64U << 10U;
  if (stored.value.size() > kept_bytes_max) return batch.put(state_key(key), encode_record(stored));
  thread_local std::string row;
  row.clear();
  row.push_back(key_space);
  const auto key_bytes = row.append(key).size();
  append_record(row, stored);
  const std::string_view both = row;
  batch.put(both.substr(0, key_bytes), both.substr(key_bytes));
}

std::optional<record> decode_record(std::string_view stored) {
  const bool expires = stored.starts_with(expiring_record);
  const auto header_bytes = 1 + (expires ? 2 : 1) * fixed_bytes;
  if (stored.size() < header_bytes || (!expires && stored[0] != plain_record)) return std::nullopt;
  return record{raft::log_index{read_fixed(stored.substr(1))}, stored.substr(header_bytes),
                expires ? read_fixed(stored.substr(1 + fixed_bytes)) : 0};
}

entry read_entry(const state_view& view, std::string_view key) {
  auto stored = view.get(state_key(key));
  if (!stored) return {std::string(key)};
  const auto found = decode_or_throw(*stored);
  stored->erase(0, stored->size() - found.value.size());
  return {std::string(key), found.version, *std::move(stored), found.expires_ms};
}

page read_page(const state_view& view, const range& wanted) {
  page out;
  if (wanted.is_key) {
    auto found = read_entry(view, wanted.prefix);
    if (found.exists()) out.entries.push_back(std::move(found));
    return out;
  }
  std::size_t bytes = 0;
  // A start before the prefix would visit other keys first.
  const auto from = state_key(std::max(wanted.prefix, wanted.from));
  view.scan(state_key(wanted.prefix), from, [&](std::string_view key, std::string_view stored) {
    key.remove_prefix(1);
    bytes += stored.size() + key.size();
    if (out.entries.size() == wanted.limit || (!out.entries.empty() && bytes > list_bytes_max)) {
      out.next = key;
      return false;
    }
    const auto found = decode_or_throw(stored);
    out.entries.push_back(
        {std::string(key), found.version, std::string(found.value), found.expires_ms});
    return true;
  });
  return out;
}

}  // namespace troupe::processors::kv
