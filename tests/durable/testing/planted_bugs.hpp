// planted_bugs: shards that break a rule, to show that a check can fail. They wrap the real shard,
// which has no switch for tests. Independent of the app.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "durable/shard/shard.hpp"

namespace troupe::durable {

/// The names of the rules that a check has found broken.
using violations = std::set<std::string>;

/// Applies each command as `Change` leaves it.
template <void (*Change)(stamped_command&, const state_view&)>
struct changes_commands : shard {
  using shard::shard;
  reply apply(const command& entry, state_batch& batch) override {
    auto sent = decode_command(entry.data.view()).value();
    Change(sent, batch);
    auto bytes = encode(sent.command);
    set_stamp(bytes, sent.stamp);
    auto changed = entry;
    changed.data = raft::bytes(std::move(bytes));
    return shard::apply(changed, batch);
  }
};

}  // namespace troupe::durable
