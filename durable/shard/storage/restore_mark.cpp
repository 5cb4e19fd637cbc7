#include "durable/shard/storage/restore_mark.hpp"

#include <algorithm>
#include <vector>

#include "codec/status_texts.hpp"

namespace troupe::durable {

struct mark_row {
  restore_mark mark{};
  std::vector<std::string> types{};
  std::vector<actor_address> actors{};
};

/// Without pauses, it is the same as its mark.
void fields(auto& f, codec::is<mark_row> auto& m) {
  const bool has_pauses = !m.types.empty() || !m.actors.empty();
  f("restore", m.mark.number);
  f("is_unfinished", m.mark.is_unfinished);
  if (!final_part(f, m.mark.is_resharding || has_pauses)) return;
  f("is_resharding", m.mark.is_resharding);
  if (!final_part(f, has_pauses)) return;
  f("types", m.types, codec::as::list{UINT32_MAX, "type", codec::as::plain{}});
  f("actors", m.actors, codec::as::list{UINT32_MAX, "actor", codec::as::plain{}});
}

namespace {

mark_row load_mark_row(const state_view& view, const std::string& key_prefix = {}) {
  return find_row<mark_row>(view, key_prefix + row_key(row_kind::restore)).value_or(mark_row{});
}

void store_restore_mark(shard_write& w, const restore_mark& mark,
                        const operator_pauses& kept = {}) {
  w.record.status.restore = mark;
  const mark_row row{
      mark, {kept.types.begin(), kept.types.end()}, {kept.actors.begin(), kept.actors.end()}};
  w.batch.put(row_key(row_kind::restore), encode_fields(row));
}

}  // namespace

restore_mark load_restore_mark(const state_view& view, const std::string& key_prefix) {
  return load_mark_row(view, key_prefix).mark;
}

bool needs_restore_mark(const shard_status& status) {
  return status.restore.is_restoring() ||
         status.backlogs.paused(pause_reason::by_operator).count > 0 ||
         std::ranges::any_of(status.type_pauses, &type_pause::is_active);
}

error check_mark(const std::string& app, const shard_status& status, const restore_mark& wanted,
                 std::uint64_t origin) {
  if (status.restore.is_resharding) return wanted.is_resharding ? error{} : being_resharded(app);
  const bool is_running = status.schema_version != 0 && !status.is_stopped(origin);
  if (is_running || !wanted.is_resharding || !wanted.is_unfinished) return {};
  return {error_code::refused, "app " + app + " is not running; see troupectl app list", {}};
}

operator_pauses mark_restore(shard_write& w, const restore_mark& wanted,
                             const operator_pauses& in_force) {
  const auto number = w.record.status.restore.number;
  if (wanted.is_resharding && !wanted.is_unfinished) {
    // Also in a shard that is not frozen yet, which then ignores the delayed command to freeze it.
    if (wanted.number >= number && !w.record.status.restore.is_restoring()) {
      store_restore_mark(w, {wanted.number});
    }
    return {};
  }
  const bool is_next = wanted.is_unfinished ? wanted.number > number : wanted.number == number;
  if (!is_next) return {};
  // An abandoned restore may have replaced the state that had them.
  const auto row = load_mark_row(w.batch);
  operator_pauses kept{{row.types.begin(), row.types.end()},
                       {row.actors.begin(), row.actors.end()}};
  if (!wanted.is_restoring()) {
    store_restore_mark(w, wanted);
    return kept;
  }
  kept.types.insert(in_force.types.begin(), in_force.types.end());
  kept.actors.insert(in_force.actors.begin(), in_force.actors.end());
  store_restore_mark(w, wanted, kept);
  return {};
}

bool is_from_discarded_history(const shard_status& receiver, const receive_command& batch) {
  return batch.restore < receiver.restore.number;
}

void adopt_restore(shard_write& w, const receive_command& batch) {
  if (batch.restore > w.record.status.restore.number) store_restore_mark(w, {batch.restore});
}

error being_resharded(const std::string& app) {
  return {error_code::no_leader, "app " + app + std::string(codec::being_resharded_text), {}};
}

error unfinished_restore(const std::string& app, const restore_mark& mark) {
  if (mark.is_resharding) return being_resharded(app);
  return {error_code::refused,
          "the restore of app " + app +
              " is unfinished, so its shards may hold data of different times. Wait for it, or if "
              "its node is lost, repeat it: troupectl restore FILE, with the same options",
          {},
          error_reason::app_stopped};
}

}  // namespace troupe::durable
