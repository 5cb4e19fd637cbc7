// permit_waits: keeps shard_status::permit_waits, with one row for each limit at which requests
// wait, ordered by its oldest. Independent of how a limit queues them. Needs level 5.
#pragma once

#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

struct waiting_limit {
  actor_address limit{};
  waiting_requests waits{};
};

void fields(auto& f, codec::is<waiting_limit> auto& m) {
  f("limit", m.limit);
  f("waits", m.waits);
}

void change_permit_waits(shard_write& w, const actor_address& limit, const waiting_requests& before,
                         const waiting_requests& after);

}  // namespace troupe::durable
