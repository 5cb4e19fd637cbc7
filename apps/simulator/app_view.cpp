#include "apps/simulator/app_view.hpp"

#include <algorithm>

#include "codec/group_name.hpp"
#include "durable/host/hosted_app.hpp"
#include "durable/host/worker_host.hpp"
#include "durable/shard/storage/rows.hpp"
#include "durable/workflow/live_schema.hpp"
#include "groups/tables/local_groups.hpp"

namespace troupe::simulated {
namespace {

void add_items(const persistence::memory_keys& rows, durable::row_kind kind,
               std::vector<durable::work_item>& to) {
  const auto prefix = durable::row_key(kind);
  for (auto at = rows.lower_bound(prefix); at != rows.end() && at->first.starts_with(prefix);
       ++at) {
    to.push_back(durable::decode_row<durable::work_item>(at->second));
  }
}

bool has_work(const durable::shard_status& status, const durable::shard_turns& turns) {
  const auto is_paused = [](const durable::paused_actors& some) { return some.count > 0; };
  const bool is_held =
      turns.held_actors > 0 || std::ranges::any_of(status.backlogs.pauses, is_paused);
  // An inbox also keeps an item during the pause before its retry.
  return turns.workers > 0 &&
         (turns.waiting_actors > 0 || (status.backlogs.inboxes.count > 0 && !is_held));
}

}  // namespace

app_view::app_view(http_cluster& cluster) {
  for (const auto id : cluster.running()) {
    cluster.enter(id, [&] { add_shards_led_by(cluster, id); });
  }
}

void app_view::add_shards_led_by(http_cluster& cluster, node_id id) {
  auto& self = *cluster.find(id);
  for (const auto& app : durable::apps_of(self)) {
    const auto& name = app->definition().name;
    const auto turns = app->workers()->report();
    if (turns.running_turns > 0) is_busy_ = true;
    for (const auto& shard : app->report().shards) {
      const auto group = codec::shard_group_name(name, shard.shard, app->shard_count());
      const auto entry = durable::host_services::of(self).entry_of(group);
      const auto* const rows = entry ? cluster.rows_of(id, entry->id()) : nullptr;
      const auto own = std::ranges::find(turns.shards, shard.shard, &durable::shard_turns::shard);
      if (!shard.is_leading || rows == nullptr || own == turns.shards.end()) continue;
      const auto& status = shard.status;
      if (status.has_deliveries() || status.outgoing.count > 0 || has_work(status, *own)) {
        is_busy_ = true;
      }
      position_ += status.position;
      shards_.push_back({name, id, status, rows});
    }
  }
}

node_id app_view::leader_of(const std::string& app, std::uint32_t shard) const {
  // A deposed leader may not know it yet.
  const led_shard* newest = nullptr;
  for (const auto& one : shards_) {
    if ((!app.empty() && one.app != app) || one.status.place.index != shard) continue;
    if (newest == nullptr ||
        (one.app == newest->app && one.status.position > newest->status.position)) {
      newest = &one;
    }
  }
  return newest == nullptr ? node_id{} : newest->leader;
}

bool app_view::has_throwing_handler() const {
  return std::ranges::any_of(shards_, [](const led_shard& one) {
    return one.status.backlogs.paused(durable::pause_reason::exception).count > 0;
  });
}

std::vector<durable::work_item> app_view::timers() const {
  std::vector<durable::work_item> all;
  for (const auto& shard : shards_) {
    add_items(*shard.rows, durable::row_kind::timer, all);
    add_items(*shard.rows, durable::row_kind::delayed, all);
  }
  std::erase_if(all, [](const auto& timer) { return timer.timer_name == durable::live_prefix; });
  return all;
}

std::vector<durable::work_item> app_view::dead_letters() const {
  std::vector<durable::work_item> all;
  for (const auto& shard : shards_) {
    if (shard.status.dead_letters.count > 0) {
      add_items(*shard.rows, durable::row_kind::dead_letter, all);
    }
  }
  return all;
}

}  // namespace troupe::simulated
