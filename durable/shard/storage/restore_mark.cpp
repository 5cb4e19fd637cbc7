#include "durable/shard/storage/restore_mark.hpp"

namespace troupe::durable {
namespace {

void store_restore_mark(shard_write& w, const restore_mark& mark) {
  w.record.status.restore = mark;
  w.batch.put(row_key(row_kind::restore), encode_fields(mark));
}

}  // namespace

restore_mark load_restore_mark(const state_view& view) {
  return find_row<restore_mark>(view, row_key(row_kind::restore)).value_or(restore_mark{});
}

error check_mark(const std::string& app, const shard_status& status, const restore_mark& wanted,
                 std::uint64_t origin) {
  if (status.restore.is_resharding) return wanted.is_resharding ? error{} : being_resharded(app);
  const bool is_running = status.schema_version != 0 && !status.is_stopped(origin);
  if (is_running || !wanted.is_resharding || !wanted.is_unfinished) return {};
  return {error_code::refused, "app " + app + " is not running; see troupectl app list", {}};
}

void mark_restore(shard_write& w, const restore_mark& wanted) {
  const auto number = w.record.status.restore.number;
  if (wanted.is_resharding && !wanted.is_unfinished) {
    // Also in a shard that is not frozen yet, which then ignores the delayed command to freeze it.
    if (wanted.number >= number && !w.record.status.restore.is_restoring()) {
      store_restore_mark(w, {wanted.number});
    }
    return;
  }
  const bool is_next = wanted.is_unfinished ? wanted.number > number : wanted.number == number;
  if (is_next) store_restore_mark(w, wanted);
}

bool is_from_discarded_history(const shard_status& receiver, const receive_command& batch) {
  return batch.restore < receiver.restore.number;
}

void adopt_restore(shard_write& w, const receive_command& batch) {
  if (batch.restore > w.record.status.restore.number) store_restore_mark(w, {batch.restore});
}

error being_resharded(const std::string& app) {
  return {error_code::no_leader, "app " + app + " is being resharded; try again", {}};
}

error unfinished_restore(const std::string& app, const restore_mark& mark) {
  if (mark.is_resharding) return being_resharded(app);
  return {error_code::refused,
          "the restore of app " + app +
              " is unfinished, so its shards may hold data of different times. Wait for it, or if "
              "its node is lost, run: troupectl restore --replace FILE",
          {},
          error_reason::app_stopped};
}

}  // namespace troupe::durable
