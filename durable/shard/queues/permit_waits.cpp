#include "durable/shard/queues/permit_waits.hpp"

namespace troupe::durable {

void change_permit_waits(shard_write& w, const actor_address& limit, const waiting_requests& before,
                         const waiting_requests& after) {
  if (before == after) return;
  const auto key_for = [&](const waiting_requests& waits) {
    return row_key(row_kind::permit_waits, waits.oldest_ms) + limit.key;
  };
  if (before.count != 0) w.batch.erase(key_for(before));
  if (after.count != 0) w.batch.put(key_for(after), encode_fields(waiting_limit{limit, after}));

  auto& total = w.record.status.permit_waits;
  total.count = total.count - before.count + after.count;
  if (total.count == after.count || (after.count != 0 && after.oldest_ms <= total.oldest_ms)) {
    total.oldest_ms = after.oldest_ms;
  } else if (before.oldest_ms == total.oldest_ms) {
    const auto oldest = first_row(w.batch, row_kind::permit_waits, total.oldest_ms);
    total.oldest_ms = oldest ? number_in(oldest->first) : 0;
  }
}

}  // namespace troupe::durable
