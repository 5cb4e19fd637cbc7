#include "actors/log_writer.hpp"

#include <algorithm>
#include <map>

#include "actors/links/direct_line.hpp"
#include "actors/links/frame_batch.hpp"
#include "actors/log_output.hpp"
#include "actors/logging.hpp"
#include "codec/feature.hpp"
#include "codec/raft_codec.hpp"
#include "persistence/group_agreement.hpp"
#include "persistence/member_loading.hpp"
#include "persistence/remedy.hpp"
#include "persistence/shortage.hpp"
#include "persistence/thread_name.hpp"

namespace troupe::actors {
namespace {

/// Between two attempts where the disk is full.
constexpr std::chrono::milliseconds shortage_pause{200};
constexpr std::chrono::seconds look_pause{1};
/// Reading the free space delays a write, so small writes in quick succession share one reading.
constexpr std::chrono::milliseconds busy_look_pause{5};
constexpr std::uint64_t look_bytes = 256U << 10U;
/// A disk that is well takes a hundredth of it. Told again after the pause.
constexpr std::chrono::milliseconds slow_write{500};
constexpr std::chrono::minutes slow_write_pause{1};

struct writer_state {
  static inline const char* name = "log_writer";
  log_writer_options options;
  std::vector<append_job> queued;
  std::uint64_t queued_bytes = 0;
  std::uint64_t epoch = 0;
  bool flush_sent = false;
  bool failed = false;
  bool is_waiting = false;         ///< for room, memory or descriptors, with what is queued
  clock::time_point next_attempt;  ///< then
  bool lacks_space = false;        ///< that is why it waits
  clock::time_point slow_told_until{};
  clock::time_point next_look{};
  std::uint64_t unlooked_bytes = 0;  ///< queued since the free space was read for a write
};

/// Woken once a second to look at the disk.
using writer_actor = batch_writer_actor::extend<caf::reacts_to<woken>>;
using self_pointer = writer_actor::stateful_pointer<writer_state>;

std::uint64_t size_of(const raft::write& w) {
  std::uint64_t bytes = 64;
  for (const auto& e : w.entries) bytes += e->size_bytes();
  return bytes;
}

/// The last sequence of each member stands for all before it.
void announce(const writer_state& state, clock::time_point now) {
  std::map<raft::group_id, const append_job*> last;
  for (const auto& job : state.queued) last[job.group] = &job;
  for (const auto& [group, job] : last) {
    const auto sequence = job->write->sequence;
    if (job->mark && !job->mark->move_to(sequence, now)) continue;
    send_urgent(job->member, log_stable{sequence});
  }
}

using reply_to = std::pair<raft::group_id, raft::message>;

bool send_at_once(const peer_links& links, raft::node_id peer,
                  const std::vector<reply_to>& replies) {
  const auto line = links.line(peer);
  if (!line) return false;
  frame_batch batch{codec::frame_kind::raft_messages};
  for (const auto& [group, m] : replies) codec::append_message(group, m, batch.open());
  return line->send(batch.take_frames());
}

void hand_to_link(const peer_links& links, raft::node_id peer, std::vector<reply_to> replies) {
  std::map<raft::group_id, outbound> by_group;
  for (auto& [group, m] : replies) {
    auto& out = by_group[group];
    out.group = group;
    out.messages.push_back(std::move(m));
  }
  for (auto& [group, out] : by_group) links.send(peer, std::move(out));
}

/// On this thread where the connection takes them: the other node hears of them a wake-up earlier.
void release_replies(const writer_state& state) {
  std::map<raft::node_id, std::vector<reply_to>> by_peer;
  for (const auto& job : state.queued) {
    for (const auto& m : job.write->replies) by_peer[m.to].emplace_back(job.group, m);
  }
  const auto& links = *state.options.links;
  for (auto& [peer, replies] : by_peer) {
    if (!send_at_once(links, peer, replies)) hand_to_link(links, peer, std::move(replies));
  }
}

/// The highest level that the queued entries agree on, or need.
codec::group_level level_of(const std::vector<append_job>& queued) {
  auto highest = codec::group_level::level_0;
  for (const auto& job : queued) {
    for (const auto& e : job.write->entries) {
      if (e->count > 1) highest = std::max(highest, codec::level_of(codec::feature::bundles));
      if (e->type == raft::entry_type::leap) {
        highest = std::max(highest, codec::level_of(codec::feature::rescue_leaps));
      }
      if (e->type != raft::entry_type::level) continue;
      if (const auto said = codec::decode_agreement(e->data.view())) {
        highest = std::max(highest, said->level);
      }
    }
  }
  return highest;
}

/// Nothing is retried on top of a failed write, and no reply leaves.
void give_up(writer_state& state, const persistence::status& why) {
  state.failed = true;
  state.options.fatal("log write failed: " + persistence::with_remedy(why));
}

/// Long before the disk is full somebody has to hear of it.
void look_at_disk(self_pointer self) {
  const auto& o = self->state.options;
  if (!o.space) return;
  auto space = o.space();
  auto blocked = o.states->is_out_of_space() ? disk_room::blocked::state : disk_room::blocked::none;
  if ((self->state.is_waiting && self->state.lacks_space) ||
      o.room->last_probe == persistence::status_code::no_space) {
    blocked = disk_room::blocked::all;
  }
  const bool was_short = o.room->is_short();
  // With a margin, or readiness would flap with every file that is written and deleted.
  const auto resume_bytes = disk_room::reserve_of(space) / 4 * 5;
  if (was_short && space.free_bytes < resume_bytes) {
    space.free_bytes = std::min(space.free_bytes, disk_room::reserve_of(space) - 1);
  }
  const auto was = o.room->note(space, self->clock().now(), blocked);
  const auto is = disk_room::level_of(space);
  const auto mib = [](std::uint64_t bytes) { return bytes >> 20U; };
  if (o.room->is_short() && !was_short && is < disk_room::level::short_) {
    log_error("the disk is full, or over its quota: this node rejects writes until they succeed");
  } else if (o.room->is_short() && !was_short) {
    log_error("the disk is full ({} MiB free): this node rejects writes until {} MiB are free",
              mib(space.free_bytes), mib(resume_bytes));
  } else if (is == disk_room::level::low && was == disk_room::level::ample) {
    log_warning("the disk has {} MiB left: below {} MiB this node rejects writes",
                mib(space.free_bytes), mib(disk_room::reserve_of(space)));
  } else if (!o.room->is_short() && was_short) {
    log_info("the disk has free space again: this node accepts writes");
  }
}

persistence::status append_queued(const writer_state& state) {
  if (auto raised = state.options.raise_level(level_of(state.queued)); !raised.ok()) return raised;
  std::vector<persistence::group_write> writes;
  writes.reserve(state.queued.size());
  for (const auto& job : state.queued) writes.push_back({job.group, job.write.get()});
  return state.options.log->append(writes);
}

/// False: what is queued is still to be written, later.
bool write_as_owner(self_pointer self) {
  auto& state = self->state;
  const auto begun = self->clock().now();
  const auto written = append_queued(state);
  state.lacks_space = written.code() == persistence::status_code::no_space;
  if (persistence::is_shortage(written.code())) {
    if (!state.is_waiting) log_error("the log cannot be written yet: {}", written.message());
    return false;
  }
  const auto ended = self->clock().now();
  state.options.synced(ended - begun, state.queued_bytes);
  if (ended - begun >= slow_write && ended >= state.slow_told_until) {
    state.slow_told_until = ended + slow_write_pause;
    log_warning("the disk is slow: a log write took {} ms",
                (ended - begun) / std::chrono::milliseconds{1});
  }
  if (!written.ok()) {
    give_up(state, written);
    return true;
  }
  release_replies(state);
  announce(state, ended);
  return true;
}

void write_queued(self_pointer self) {
  auto& state = self->state;
  const auto now = self->clock().now();
  if (state.queued.empty() || state.failed || (state.is_waiting && now < state.next_attempt))
    return;
  // Whoever looks meanwhile sees for how long the disk has kept us.
  if (!state.is_waiting) state.options.watch->begin(now);
  state.unlooked_bytes += state.queued_bytes;
  if (now >= state.next_look || state.unlooked_bytes >= look_bytes) {
    state.next_look = now + busy_look_pause;
    state.unlooked_bytes = 0;
    look_at_disk(self);
  }
  bool is_done = true;
  state.options.fence->run_as(state.epoch, [&] { is_done = write_as_owner(self); });
  if (!is_done) {
    state.is_waiting = true;
    state.next_attempt = now + shortage_pause;
    self->delayed_send(writer_actor(self), shortage_pause, flush{});
    return;
  }
  if (std::exchange(state.is_waiting, false)) log_info("log writes have resumed");
  // Or the next commands would be admitted by a free space that lacks this write.
  if (state.queued_bytes >= look_bytes) look_at_disk(self);
  state.options.watch->end();
  state.queued.clear();
  state.queued_bytes = 0;
}

void queue(self_pointer self, append_job job) {
  auto& state = self->state;
  state.queued_bytes += size_of(*job.write);
  state.queued.push_back(std::move(job));
  if (state.queued.size() >= state.options.jobs_per_sync_max ||
      state.queued_bytes >= state.options.bytes_per_sync_max) {
    write_queued(self);
  } else if (!state.flush_sent) {
    state.flush_sent = true;
    send(writer_actor(self), flush{});
  }
}

loaded_member load(self_pointer self, const load_job& job) {
  auto& state = self->state;
  // Only this group's writes must be on disk first, or each starting group would cost a sync.
  const auto is_of_group = [&](const auto& q) { return q.group == job.group; };
  if (std::any_of(state.queued.begin(), state.queued.end(), is_of_group)) write_queued(self);
  // What still waits was promised to nobody, and whoever asked for it has ended.
  std::erase_if(state.queued, is_of_group);
  state.is_waiting = state.is_waiting && !state.queued.empty();
  if (!state.is_waiting) state.options.watch->begin(self->clock().now());
  auto stored =
      persistence::load_member(*state.options.log, *state.options.states, job.group, job.initial);
  if (!state.is_waiting) state.options.watch->end();
  if (!stored) return {stored.error(), std::nullopt, nullptr, 0};
  // A snapshot may have brought it.
  const auto level = persistence::agreement_of(*stored->data->own_view()).level;
  if (auto raised = state.options.raise_level(level); !raised.ok()) {
    return {std::move(raised), std::nullopt, nullptr, 0};
  }
  return {persistence::status{}, std::move(stored->restored), std::move(stored->data),
          stored->log_bytes, std::move(stored->unapplied_context)};
}

/// Also where nothing is written: others may fill the disk, or make room.
void keep_looking(self_pointer self) {
  tell_of_left_out_lines();
  const auto& state = self->state;
  if (!state.options.space) return;
  // A lost network volume does not even report its free space.
  if (!state.is_waiting) state.options.watch->begin(self->clock().now());
  look_at_disk(self);
  if (!state.is_waiting) state.options.watch->end();
  self->delayed_send(writer_actor(self), look_pause, woken{});
}

writer_actor::behavior_type make_writer(self_pointer self, log_writer_options options) {
  persistence::name_this_thread("log_writer");
  self->state.options = std::move(options);
  self->state.epoch = self->state.options.fence->take_over();
  self->state.options.room->log_write.set(self->state.options.watch);
  keep_looking(self);
  return {
      [=](append_jobs& batch) {
        for (auto& job : batch.jobs) queue(self, std::move(job));
      },
      [=](append_job& job) { queue(self, std::move(job)); },
      [=](const load_job& job) -> caf::result<loaded_member> { return load(self, job); },
      [=](flush) {
        self->state.flush_sent = false;
        write_queued(self);
      },
      [=](woken) { keep_looking(self); },
  };
}

}  // namespace

batch_writer_actor spawn_log_writer(caf::actor_system& system, log_writer_options options) {
  return batch_writer_actor(spawn_blocking(system, make_writer, std::move(options)));
}

}  // namespace troupe::actors
