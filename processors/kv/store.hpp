// store: the key-value processor with TTLs, watches, transactions and idempotency keys. It passes
// plain requests to key_value, and serves the rest in the shard protocol (durable/protocol.hpp)
// from a shard's rows. Independent of clocks, threads and the network.
//
// No plain request starts with the first byte of the shard protocol. Its requests are these, all
// but the poll with an empty actor:
//
//   call `transaction`   runs the transaction in its message, once per lane or idempotency key
//   call `record`        starts recording events, and returns the cursor
//   call `forget`        see forget_events_call
//   tick                 deletes expired keys, lanes and idempotency keys
//   query                runs the range in its message
//   poll                 for the actor type `key` or `prefix`: the events of the actor's key, or of
//                        the keys with that prefix
//
// A store that gets only plain commands has only the rows of records.hpp. Otherwise it also has
// those of event_pages.hpp, and a shard's rows for timers, events and calls. A timer's owner has an
// empty type and the key. Unlike an app, a restored store starts at once.
#pragma once

#include <string>
#include <string_view>

#include "durable/host/hosted_store.hpp"
#include "durable/shard/storage/limits.hpp"
#include "processors/kv/event_cache.hpp"
#include "processors/kv/key_value.hpp"

namespace troupe::processors::kv {

class store_write;

class store final : public processor, public never_blocks {
 public:
  /// `listener` outlives this object.
  explicit store(durable::store_listener& listener, durable::shard_limits limits = {})
      : listener_(listener), limits_(limits) {}

  [[nodiscard]] std::string group() const override { return plain_.group(); }
  reply apply(const troupe::command& entry, state_batch& batch) override;
  [[nodiscard]] reply query(std::string_view request, const state_view& view) const override;
  [[nodiscard]] bool query_may_scan(std::string_view request) const override;
  [[nodiscard]] bool followers_may_lag() const override { return plain_.followers_may_lag(); }
  [[nodiscard]] bool frees_space(std::string_view request) const override;
  void loaded(const state_view& view) override;
  void committed() override;
  void leader_started(raft::term /*term*/) override { listener_.leadership_changed(true); }
  void leader_stopped() override { listener_.leadership_changed(false); }

 private:
  void after_plain(const troupe::command& entry, const reply& replied, state_batch& batch);
  void remember(store_write& finished);

  durable::store_listener& listener_;
  const durable::shard_limits limits_;
  key_value plain_;
  /// As of the last entry. They save plain commands a read of the shard row.
  bool is_recording_ = false;
  durable::shard_status status_;  ///< a plain put may leave its count of events behind
  std::optional<durable::store_commit> uncommitted_;
  mutable event_cache events_;
};

}  // namespace troupe::processors::kv
