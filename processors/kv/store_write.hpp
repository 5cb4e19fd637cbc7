// store_write: one log entry of the key-value store that uses a shard's rows: a transaction, a
// tick, or the consequences of a plain put or delete. Independent of clocks, threads and the
// network.
#pragma once

#include <optional>
#include <string_view>

#include "durable/shard/storage/shard_write.hpp"
#include "processors/kv/event_pages.hpp"
#include "processors/kv/messages.hpp"

namespace troupe::processors::kv {

/// All events belong to this one owner, because a put that reads nothing cannot link the events of
/// its key.
inline const durable::actor_address store_address{};

/// The shard row and the head row, with a schema version that keeps the driver from declaring one.
store_record load_store(const state_view& view);
/// Events are recorded from the first epoch on.
inline bool is_recording(const durable::event_cursor& end) {
  return end.epoch != 0;
}

/// The arguments must outlive it. Call one of its operations, once.
class store_write {
 public:
  store_write(const troupe::command& entry, state_batch& batch,
              const durable::shard_limits& limits);

  reply run(const durable::stamped_command& sent);
  /// After key_value has applied the command.
  void after_put(const put& written);
  void after_erase(std::string_view key);

  /// False if the entry was rejected or only repeated a response.
  [[nodiscard]] bool has_written() const { return has_written_; }
  [[nodiscard]] const durable::event_cursor& cursor() const { return w_.record.cursor; }
  /// Null if the entry did not need the shard row.
  [[nodiscard]] const durable::shard_status* status() const {
    return has_shard_row_ ? &w_.record.status : nullptr;
  }
  /// Empty unless the store is recording.
  [[nodiscard]] event& recorded() { return event_; }

 private:
  void load();
  reply call(const durable::call_command& sent);
  reply tick();
  outcome<transaction_result> transact(const transaction& sent);
  entry run_step(const step& next);
  entry read(std::string_view key);
  void cancel_timer(std::string_view key);
  void note(change_kind kind, std::string_view key, std::string_view value = {},
            std::uint64_t expires_ms = 0);
  void begin_epoch();
  void record_event();
  void finish();

  const troupe::command& entry_;
  durable::shard_write w_;
  bool has_shard_row_ = false;  ///< otherwise w_.record has only the fields of the head row
  std::optional<durable::queue_size> open_page_;
  event event_;
  std::uint64_t read_bytes_ = 0;
  bool has_written_ = false;
};

}  // namespace troupe::processors::kv
