#include "actors/queue_table.hpp"

namespace troupe::actors {

queue_length queue_table::add(const char* queue, std::uint64_t limit, queue_length length) {
  const std::lock_guard lock(guard_);
  std::erase_if(rows_, [](const row& r) { return r.length.expired(); });
  rows_.push_back({queue, limit, length});
  return length;
}

std::vector<queue_fill> queue_table::read() const {
  const std::lock_guard lock(guard_);
  std::vector<queue_fill> all;
  for (const auto& r : rows_) {
    if (const auto length = r.length.lock()) all.push_back({r.queue, *length, r.limit});
  }
  return all;
}

}  // namespace troupe::actors
