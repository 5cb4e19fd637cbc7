#include "durable/shard/types/table_history.hpp"

#include <algorithm>
#include <utility>

namespace troupe::durable {
namespace {

/// Bounds the time of one read.
constexpr std::size_t rewound_rows_max = 16'384;

}  // namespace

void table_history::add(std::uint64_t stamp_before, std::uint64_t stamp, replaced_rows replaced) {
  auto bytes = (3 + replaced.cleared.size()) * row_overhead_bytes;
  for (const auto& row : replaced.rows) {
    bytes += sizeof(row) + row.table.size() + row.key.size() + (row.value ? row.value->size() : 0);
  }
  if (bytes > bytes_max_) return;
  auto added = std::make_shared<const change>(change{stamp_before, std::move(replaced), bytes});
  const std::lock_guard lock(mutex_);
  if (!changes_.emplace(stamp, std::move(added)).second) return;
  order_.push_back(stamp);
  stamps_before_.insert(stamp_before);
  for (bytes_ += bytes; bytes_ > bytes_max_; order_.pop_front()) {
    const auto oldest = changes_.extract(order_.front());
    bytes_ -= oldest.mapped()->bytes;
    stamps_before_.erase(stamps_before_.find(oldest.mapped()->stamp_before));
  }
}

std::shared_ptr<const table_history::change> table_history::find(std::uint64_t stamp) const {
  const std::lock_guard lock(mutex_);
  const auto found = changes_.find(stamp);
  return found == changes_.end() ? nullptr : found->second;
}

bool table_history::has_change_after(std::uint64_t stamp) const {
  const std::lock_guard lock(mutex_);
  return stamps_before_.contains(stamp);
}

std::optional<std::vector<std::shared_ptr<const table_history::change>>> table_history::path(
    std::string_view table, std::uint64_t stamp, std::uint64_t wanted, std::size_t& bytes) const {
  // A follower is often one entry behind a turn, and must not search a busy actor's whole history.
  if (stamp != wanted && !has_change_after(wanted)) return std::nullopt;
  std::vector<std::shared_ptr<const change>> found;
  for (std::size_t rows = 0; stamp != wanted;) {
    auto last = find(stamp);
    if (!last || std::ranges::count(last->replaced.cleared, table) != 0) return std::nullopt;
    rows += last->replaced.rows.size() + last->replaced.cleared.size();
    if (rows > rewound_rows_max) return std::nullopt;
    bytes += last->bytes;
    stamp = last->stamp_before;
    found.push_back(std::move(last));
  }
  return found;
}

bool table_history::rewind(actor_tables& tables, std::string_view table, std::uint64_t stamp,
                           std::uint64_t wanted, std::size_t& bytes) const {
  const auto undone = path(table, stamp, wanted, bytes);
  if (!undone) return false;
  for (const auto& one : *undone) {
    for (const auto& row : one->replaced.rows) {
      if (row.table == table) tables.change(table, row.key, row.value);
    }
  }
  return true;
}

std::optional<std::set<std::string>> table_history::keys_between(std::string_view table,
                                                                 std::uint64_t stamp,
                                                                 std::uint64_t one,
                                                                 std::uint64_t other,
                                                                 std::size_t& bytes) const {
  auto shorter = path(table, stamp, one, bytes);
  auto longer = path(table, stamp, other, bytes);
  if (!shorter || !longer) return std::nullopt;
  if (shorter->size() > longer->size()) shorter->swap(*longer);
  std::set<std::string> keys;
  for (auto i = shorter->size(); i < longer->size(); ++i) {
    for (const auto& row : (*longer)[i]->replaced.rows) {
      if (row.table == table) keys.insert(row.key);
    }
  }
  return keys;
}

}  // namespace troupe::durable
