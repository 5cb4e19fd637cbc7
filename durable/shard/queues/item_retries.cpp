#include "durable/shard/queues/item_retries.hpp"

#include <algorithm>

#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/queues/timer_table.hpp"

namespace troupe::durable {

void retry_first_item(shard_write& w, work_item first) {
  constexpr std::uint64_t shortest_ms = 100;
  constexpr std::uint64_t longest_ms = 60'000;
  const auto age_ms = w.now_ms() - std::min(w.now_ms(), first.time_ms);
  first.failed_ms = w.now_ms() + std::clamp(age_ms, shortest_ms, longest_ms);
  w.batch.put(first_inbox_key(backlog_of(w, first.actor)), encode_fields(first));
  set_pause(w, first.actor, pause_reason::none);
  add_delayed(w, {.kind = work_kind::timer,
                  .id = w.take_id(),
                  .time_ms = first.failed_ms,
                  .actor = first.actor,
                  .sender = first.actor,
                  .name = "(retry)"});
}

bool waits_for_retry(const shard_write& w, const work_item& first) {
  return w.mode.has_level_5 && first.failed_ms > w.now_ms();
}

}  // namespace troupe::durable
