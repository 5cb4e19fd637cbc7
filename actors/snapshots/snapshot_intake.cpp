#include "actors/snapshots/snapshot_intake.hpp"

#include <chrono>
#include <filesystem>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "actors/snapshots/snapshot_failures.hpp"
#include "codec/raft_codec.hpp"
#include "codec/snapshot_codec.hpp"
#include "persistence/snapshot.hpp"
#include "persistence/thread_name.hpp"

namespace troupe::actors {
namespace {

constexpr std::chrono::seconds sweep_interval{1};
/// A sender that has lost its leadership or its node does not say so.
constexpr auto idle_sweeps_max = std::chrono::minutes(10) / sweep_interval;

struct incoming {
  std::uint64_t transfer = 0;
  std::string directory;
  raft::snapshot_point point;
  persistence::snapshot_receiver files;
  int idle_sweeps = 0;  ///< since its last part
};

/// A complete snapshot, with its member. Whoever still needs the files holds the name of their
/// directory.
struct handed_snapshot {
  std::weak_ptr<const std::string> needed;
  std::string directory;
};

struct intake_state {
  static inline const char* name = "snapshot_intake";
  intake_state() = default;
  snapshot_intake_options options;
  std::map<raft::group_id, incoming> transfers;
  std::vector<handed_snapshot> handed_over;
  bool wake_asked = false;
};

using intake_pointer = snapshot_intake_actor::stateful_pointer<intake_state>;

error refuse(const std::string& why) {
  return {error_code::invalid_argument, why, {}};
}

error failed(const persistence::status& s) {
  return {error_code::storage_failed, s.message(), {}};
}

void remove_files(const std::string& directory) {
  std::error_code ignored;
  std::filesystem::remove_all(directory, ignored);
}

void forget(intake_state& state, raft::group_id group) {
  const auto found = state.transfers.find(group);
  if (found == state.transfers.end()) return;
  remove_files(found->second.directory);
  state.transfers.erase(found);
}

/// Of a snapshot that its member did not need after all the files are still there.
void remove_unneeded(intake_state& state) {
  std::erase_if(state.handed_over, [](const handed_snapshot& d) {
    const bool is_over = d.needed.expired();
    if (is_over) remove_files(d.directory);
    return is_over;
  });
}

void sweep(intake_state& state) {
  remove_unneeded(state);
  std::vector<raft::group_id> abandoned;
  for (auto& [group, transfer] : state.transfers) {
    if (++transfer.idle_sweeps >= idle_sweeps_max) abandoned.push_back(group);
  }
  for (const auto group : abandoned) forget(state, group);
}

void sweep_later(intake_pointer self) {
  auto& state = self->state;
  const bool has_files = !state.transfers.empty() || !state.handed_over.empty();
  if (!has_files || std::exchange(state.wake_asked, true)) return;
  self->delayed_send(snapshot_intake_actor(self), sweep_interval, woken{});
}

error begin(intake_state& state, const received_part& arrived) {
  auto manifest = persistence::decode_manifest(arrived.part.data.view());
  if (!manifest) return refuse("snapshot: " + manifest.error().message());
  if (manifest->group != arrived.group) return refuse("snapshot: belongs to another group");
  forget(state, arrived.group);
  remove_unneeded(state);
  std::uint64_t bytes = 0;
  for (const auto& file : manifest->files) bytes += file.bytes;
  if (state.options.has_space && !state.options.has_space(arrived.group, bytes)) {
    return {error_code::storage_failed,
            "snapshot: its " + std::to_string(bytes >> 20U) + " MiB would fill the disk",
            {}};
  }
  auto directory = state.options.directory + "/" + to_string(arrived.group) + "-" +
                   std::to_string(arrived.part.transfer);
  auto point = manifest->point;
  auto files = persistence::snapshot_receiver::begin(directory, std::move(*manifest));
  if (!files) return failed(files.error());
  state.transfers.emplace(arrived.group, incoming{arrived.part.transfer, std::move(directory),
                                                  std::move(point), std::move(*files)});
  return {};
}

error take_chunk(incoming& transfer, const codec::snapshot_part& part) {
  const auto taken = transfer.files.chunk(part.file, part.offset, part.data.view());
  return taken.ok() ? error{} : failed(taken);
}

error finish(intake_state& state, incoming& transfer, const received_part& arrived) {
  auto messages = codec::decode_messages(arrived.part.data);
  if (!messages || messages->size() != 1)
    return refuse("snapshot: must be announced by exactly one message");
  auto& message = messages->front().message;
  auto* announced = std::get_if<raft::install_snapshot>(&message.body);
  const bool fits = announced != nullptr && messages->front().group == arrived.group &&
                    announced->point == transfer.point;
  if (!fits) return refuse("snapshot: the announced index or term differs from the manifest");
  const auto complete = transfer.files.finish();
  if (!complete.ok()) return failed(complete);
  const auto name = std::make_shared<const std::string>(transfer.directory);
  announced->source = raft::bytes(name, *name);
  state.handed_over.push_back({name, *name});
  state.transfers.erase(arrived.group);
  state.options.deliver(arrived.group, std::move(message));
  return {};
}

error take(intake_state& state, const received_part& arrived) {
  const auto& part = arrived.part;
  if (part.step == codec::snapshot_step::begin) return begin(state, arrived);
  const auto found = state.transfers.find(arrived.group);
  if (found == state.transfers.end() || found->second.transfer != part.transfer) {
    return refuse("snapshot: no such transfer is in progress");
  }
  auto& transfer = found->second;
  transfer.idle_sweeps = 0;
  auto why = part.step == codec::snapshot_step::chunk ? take_chunk(transfer, part)
                                                      : finish(state, transfer, arrived);
  if (why.code != error_code::ok) forget(state, arrived.group);
  return why;
}

snapshot_intake_actor::behavior_type make_intake(intake_pointer self,
                                                 snapshot_intake_options options) {
  persistence::name_this_thread(intake_state::name);
  self->state.options = std::move(options);
  return {
      [=](const received_part& arrived) {
        const auto why = take(self->state, arrived);
        sweep_later(self);
        if (why.code == error_code::ok) return arrived.done->answer(response{});
        log_snapshot_failure("receiving a snapshot of group " + to_string(arrived.group),
                             why.message);
        arrived.done->fail(why.code, why.message);
      },
      [=](woken) {
        self->state.wake_asked = false;
        sweep(self->state);
        sweep_later(self);
      },
  };
}

}  // namespace

snapshot_intake_actor spawn_snapshot_intake(caf::actor_system& system,
                                            snapshot_intake_options options) {
  return spawn_blocking(system, make_intake, std::move(options));
}

}  // namespace troupe::actors
