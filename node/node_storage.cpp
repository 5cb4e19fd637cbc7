// How a node opens its data directory: the log, the state and the small files.

#include <algorithm>

#include "actors/logging.hpp"
#include "cluster/founding/founding_file.hpp"
#include "cluster/founding/lineage_file.hpp"
#include "cluster/founding/roster_keeper.hpp"
#include "cluster/planning/shard_replicas.hpp"
#include "codec/cluster_name.hpp"
#include "codec/feature.hpp"
#include "codec/limits.hpp"
#include "node/level_raising.hpp"
#include "node/node_internals.hpp"
#include "persistence/condemned_state.hpp"
#include "persistence/copied_directory.hpp"
#include "persistence/remedy.hpp"
#include "persistence/wording.hpp"
#include "persistence/write_probe.hpp"

namespace troupe {
namespace {

constexpr int exit_restart_needed = 5;
constexpr const char* restart_advice =
    "restart the node to rebuild the state from its log and the other nodes";

start_failure from_status(const std::string& path, const persistence::status& s) {
  const auto message = persistence::with_remedy(s);
  return {"data-dir", message.find(path) == std::string::npos ? path + ": " + message : message};
}

}  // namespace

std::optional<start_failure> node::internals::open_stores() {
  const auto& path = options.data_directory;
  const auto full_name = codec::full_cluster_name(options.cluster, options.variant);
  // A hello would cut the variant off.
  if (!options.variant.empty() && full_name.size() > codec::cluster_bytes_max) {
    return start_failure{"cluster", "the name and the variant exceed " +
                                        std::to_string(codec::cluster_bytes_max) + " bytes"};
  }
  auto directory = persistence::data_directory::open(path, {full_name, options.id});
  if (!directory) return from_status(path, directory.error());
  directory_ = std::move(*directory);
  incarnation = directory_->incarnation();
  data_path = path;
  roster_path = directory_->roster_path();
  lineage_path = directory_->lineage_path();
  foundings_path = directory_->foundings_path();
  snapshots_path = directory_->snapshots_path();
  if (options.level_max < directory_->level()) {
    actors::log_warning("{} = {} has no effect: the data is at feature level {} already",
                        persistence::worded("level-max", "node_options::level_max"),
                        static_cast<std::uint32_t>(options.level_max),
                        static_cast<std::uint32_t>(directory_->level()));
    options.level_max = directory_->level();
  }
  raise_level = [this](codec::group_level level) {
    auto raised = directory_->raise_level(level);
    if (raised.ok() && supports(level, codec::feature::salted_segments)) log->salt_segments();
    // The level may arrive in a log entry or a snapshot before, or instead of, the request.
    if (raised.ok() && level > options.level_max) groups::adopt_level(*this, level);
    return raised;
  };

  persistence::log_store_options log_options;
  log_options.path = directory_->log_path();
  if (simulator_ != nullptr) log_options.env = &simulator_->log_files();
  log_options.salts_segments = supports(directory_->level(), codec::feature::salted_segments);
  auto opened_log = persistence::log_store::open(log_options);
  if (!opened_log) return from_status(log_options.path, opened_log.error());
  log = std::move(*opened_log);
  if (auto refused = look_for_copy()) return refused;

  auto opened_states = open_states();
  if (!opened_states) return from_status(directory_->state_path(), opened_states.error());
  states = std::move(*opened_states);
  return std::nullopt;
}

void node::internals::start_disk_keeper() {
  const auto probe = [this] {
    if (simulator_ != nullptr) return simulator_->probe_disk();
    // Either may be a link to another disk.
    const auto of_log = persistence::probe_write(directory_->log_path());
    return of_log.ok() ? persistence::probe_write(directory_->state_path()) : of_log;
  };
  auto growth_path = simulator_ == nullptr ? directory_->growth_path() : std::string{};
  disk.start(system(), *this, probe, {system(), *this, others, std::move(growth_path)});
}

std::optional<start_failure> node::internals::look_for_copy() {
  const auto& path = options.data_directory;
  auto in_doubt = log->groups_with_history();
  if (!in_doubt.empty()) in_doubt.insert(groups::unknown_shards);
  auto found = persistence::find_copied_logs(path, in_doubt);
  if (!found) return from_status(path, found.error());
  if (found->groups.empty()) return std::nullopt;
  if (!options.refuses_old_copies) found->origin = raft::log_origin::moved;
  if (!groups::is_in_doubt(found->groups, directory_->level())) {
    copied_ = std::move(*found);
    return std::nullopt;
  }
  if (found->origin == raft::log_origin::put_back && !is_one_of_several()) {
    if (const auto roster = groups::read_roster(roster_path); !roster) {
      return start_failure{"data-dir", roster.error()};
    }
    return start_failure{"data-dir", path + ": " + groups::refusal_of_copy(found->origin)};
  }
  if (!supports(directory_->level(), codec::feature::copy_checks)) {
    actors::log_warning(
        "{} is a copy from before feature level 1 and is used unchecked. An old copy can undo "
        "acknowledged writes on all nodes{}",
        path,
        persistence::worded(
            ": use troupectl member replace for one node, troupectl restore for a cluster", ""));
    const auto noted = persistence::note_copied_logs(path, {});
    return noted.ok() ? std::nullopt : std::optional(from_status(path, noted));
  }
  actors::log_warning("{} is a copy: it may be missing writes that this node has acknowledged",
                      path);
  copied_ = std::move(*found);
  return std::nullopt;
}

/// The state can be rebuilt from the log and, for compacted entries, from other nodes. So a node in
/// a cluster discards a corrupt state, while a single node keeps what is left of it.
raft::expected<std::unique_ptr<persistence::state_store>, persistence::status>
node::internals::open_states() {
  persistence::state_store_options wanted;
  wanted.path = directory_->state_path();
  wanted.disk_bytes = persistence::free_space_at(options.data_directory).all_bytes;
  wanted.writing = [watched = room](bool has_begun) {
    has_begun ? watched->state_write.begin(actors::clock::now()) : watched->state_write.end();
  };
  const bool has_others = is_one_of_several();
  wanted.damaged = [this, has_others, path = wanted.path](const persistence::status& damage) {
    if (has_others && persistence::condemn_state(path).ok()) {
      return give_up("stored data is corrupt: " + damage.message() + "; " + restart_advice,
                     exit_restart_needed);
    }
    fatal("stored data is corrupt: " + persistence::with_remedy(damage));
  };
  if (has_others && persistence::is_state_condemned(wanted.path)) {
    if (auto moved = persistence::put_state_aside(wanted.path); !moved.ok()) {
      return raft::unexpected(std::move(moved));
    }
    actors::log_warning(
        "{} was corrupt and was moved to {}.damaged; rebuilding the state from the log and "
        "the other nodes",
        wanted.path, wanted.path);
  }
  auto opened = persistence::state_store::open(wanted);
  const bool is_damaged =
      !opened && opened.error().code() == persistence::status_code::corrupt && has_others;
  if (!is_damaged) return opened;
  actors::log_warning(
      "{}; moved to {}.damaged; rebuilding the state from the log and the other nodes",
      opened.error().message(), wanted.path);
  if (auto moved = persistence::put_state_aside(wanted.path); !moved.ok()) {
    return raft::unexpected(std::move(moved));
  }
  return persistence::state_store::open(wanted);
}

bool node::internals::is_one_of_several() const {
  const auto remembered = groups::read_roster(roster_path);
  // A node that is only listed in --members has no data.
  return remembered && std::ranges::any_of(*remembered, [this](const auto& each) {
           const auto& [id, known] = each;
           return id != options.id && !known.removed && (known.birth != 0 || known.added != 0);
         });
}

std::optional<start_failure> node::internals::open_roster() {
  const auto remembered = groups::read_roster(roster_path);
  if (!remembered) return start_failure{"data-dir", remembered.error()};
  const auto lineage = groups::read_lineage(lineage_path);
  if (!lineage) return start_failure{"data-dir", lineage.error()};
  if (const auto foundings = groups::read_foundings(foundings_path); !foundings) {
    return start_failure{"data-dir", foundings.error()};
  }
  for (const auto& [id, address] : options.members) {
    const auto known = remembered->find(id);
    const bool is_known =
        known != remembered->end() && (known->second.birth != 0 || known->second.added != 0);
    if (id == options.id) continue;
    const auto last = is_known ? groups::split_address(known->second.address) : std::nullopt;
    if (last && known->second.address != address) last_met_at_.emplace(id, *last);
  }
  nodes_ = std::make_shared<groups::peer_table>(options.members, *remembered, options.id,
                                                options.election_timeout);
  nodes_->agreed(directory_->level(), *lineage);
  nodes_->set_copied(std::move(copied_));
  nodes_->on_change(
      [weak = weak_from_this()] {
        const auto self = weak.lock();
        const auto running = self ? self->registry() : std::nullopt;
        if (running) actors::send(*running, groups::nodes_changed{});
      },
      [running = keeper] {
        if (const auto to = running->get()) actors::send(*to, actors::woken{});
      });
  return std::nullopt;
}

std::optional<start_failure> node::internals::open_protection() {
  protection_ = std::make_shared<groups::node_protection>(
      options, nodes_, [this](const std::function<void()>& job) {
        actors::spawn_blocking(*system_, [job] { job(); });
      });
  return protection_->open(log->has_history());
}

}  // namespace troupe
