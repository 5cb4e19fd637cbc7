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
  for (bytes_ += bytes; bytes_ > bytes_max_; order_.pop_front()) {
    bytes_ -= changes_.extract(order_.front()).mapped()->bytes;
  }
}

std::shared_ptr<const table_history::change> table_history::find(std::uint64_t stamp) const {
  const std::lock_guard lock(mutex_);
  const auto found = changes_.find(stamp);
  return found == changes_.end() ? nullptr : found->second;
}

bool table_history::rewind(actor_tables& tables, std::string_view table, std::uint64_t stamp,
                           std::uint64_t wanted, std::size_t& bytes) const {
  for (std::size_t rows = 0; stamp != wanted;) {
    const auto last = find(stamp);
    if (!last || std::ranges::count(last->replaced.cleared, table) != 0) return false;
    rows += last->replaced.rows.size() + last->replaced.cleared.size();
    if (rows > rewound_rows_max) return false;
    bytes += last->bytes;
    for (const auto& row : last->replaced.rows) {
      if (row.table == table) tables.change(table, row.key, row.value);
    }
    stamp = last->stamp_before;
  }
  return true;
}

}  // namespace troupe::durable
