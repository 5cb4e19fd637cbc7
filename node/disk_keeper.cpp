#include "node/disk_keeper.hpp"

#include <utility>

#include "actors/logging.hpp"
#include "cluster/health/report.hpp"
#include "groups/member/log_compaction.hpp"
#include "persistence/remedy.hpp"
#include "persistence/shortage.hpp"

namespace troupe::groups {
namespace {

constexpr std::chrono::seconds probe_interval{5};
/// Between two looks at the free space, and between probes that fail.
constexpr std::chrono::seconds keeper_interval{1};
constexpr std::size_t probe_waiters_max = 64;

void run_probe(actors::disk_room& room, const disk_keeper::prober& probe, clock::time_point now) {
  room.probe.begin(now);
  const auto outcome = probe();
  room.probe.end();
  // A lack of descriptors says nothing about the disk.
  if (outcome.code() == persistence::status_code::lacking) return;
  if (room.last_probe.exchange(outcome.code()) != outcome.code() && !outcome.ok()) {
    actors::log_error("the data directory cannot be written: {}", outcome.message());
  }
}

/// An idle replica would not notice that its log has become too long for the disk.
void wake_long_logs(const node_parts& node) {
  std::uint64_t total_bytes = 0;
  std::vector<group_entry_ptr> longer;
  for (const auto& entry : node.groups->all()) {
    const auto bytes = node.log->bytes(entry->id());
    total_bytes += bytes;
    if (bytes > log_compaction::small_log_bytes) longer.push_back(entry);
  }
  if (total_bytes <= node.room->log_bytes_max()) return;
  for (const auto& entry : longer) {
    if (const auto member = entry->actor()) actors::send(*member, actors::due{});
  }
}

/// True if there is more to do at once.
bool free_log_space(const node_parts& node) {
  if (!node.room->is_low()) return false;
  const auto has_more = node.log->reclaim(node.room->space().free_bytes);
  if (has_more && *has_more) return true;
  if (!has_more && !persistence::is_shortage(has_more.error().code())) {
    node.fatal("reclaiming log space failed: " + persistence::with_remedy(has_more.error()));
  }
  wake_long_logs(node);
  return false;
}

/// Deleted keys free no space until they are compacted. In a shortage, any gain is worth that. An
/// operator goes on deleting after the first deletions have ended it, so the rule lasts a while.
class deletion_compactor {
 public:
  void run(const node_parts& node, clock::time_point now) {
    constexpr std::chrono::minutes cleanup_time{10};
    constexpr int pause_per_compaction = 5;
    const auto& room = *node.room;
    const bool is_pressed = room.is_short() || !room.growth.stopped().empty();
    if (is_pressed) until_ = now + cleanup_time;
    // The store remembers what is deleted meanwhile.
    if (!room.can_delete() || (now < next_at_ && !is_pressed)) return;
    const auto began = clock::now();  // `now` may be virtual
    node.states->reclaim(room.is_low() && now < until_);
    next_at_ = now + (clock::now() - began) * pause_per_compaction;
  }

 private:
  clock::time_point until_{};
  clock::time_point next_at_{};
};

}  // namespace

std::string_view disk_fault(const actors::disk_room& room, clock::time_point now) {
  if (room.is_short() || room.last_probe == persistence::status_code::no_space) {
    return health::disk_full_reason;
  }
  const bool hangs = room.log_write_time(now) > actors::disk_room::write_time_max;
  return hangs || room.is_failing(now) ? health::disk_failing_reason : std::string_view{};
}

void disk_keeper::start(caf::actor_system& system, node_parts node, prober probe,
                        growth_watch growth) {
  node.room->growth.on_stop([mail = waiting_] { mail.post([](waiters&) {}); });
  compactor_.start(system, [node, deletions = deletion_compactor()](auto now) mutable {
    deletions.run(node, now);
    return now + keeper_interval;
  });
  loop_.start(system, [this, node = std::move(node), probe = std::move(probe),
                       growth = std::move(growth)](auto now) mutable {
    growth.run(now);
    auto& room = *node.room;
    const auto is_faulty = [&room] { return room.last_probe != persistence::status_code::ok; };
    const auto waiting = waiting_.take();
    if (!waiting.empty() || now >= probe_at_) {
      run_probe(room, probe, now);
      probe_at_ = now + (is_faulty() ? keeper_interval : probe_interval);
    }
    for (const auto& done : waiting) done();
    return free_log_space(node) ? now : now + keeper_interval;
  });
}

void disk_keeper::after_probe(std::function<void()> done) {
  waiting_.post([&done](waiters& all) {
    if (all.size() < probe_waiters_max) all.push_back(std::move(done));
  });
}

}  // namespace troupe::groups
