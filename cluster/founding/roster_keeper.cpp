#include "cluster/founding/roster_keeper.hpp"

#include "actors/logging.hpp"
#include "cluster/founding/lineage_file.hpp"
#include "cluster/founding/sealed_file.hpp"
#include "cluster/planning/shard_replicas.hpp"
#include "persistence/copied_directory.hpp"

namespace troupe::groups {
namespace {

constexpr std::string_view seal_key = "roster";
constexpr const char* rescued_file = "rescued";
constexpr const char* given_up_file = "given-up";

struct keeper_state {
  static inline const char* name = "roster_keeper";
  keeper_state() = default;
  codec::known_nodes written;
  codec::lineage written_lineage;
  std::optional<persistence::copied_logs> written_copies;
  rescue_records written_rescues;
};

using keeper_self = roster_keeper_actor::stateful_pointer<keeper_state>;

void keep_nodes(keeper_self self, const std::string& path, const peer_table& nodes) {
  auto known = nodes.remembered();
  if (known == self->state.written) return;
  const auto done = write_sealed(path, seal_key, codec::encode_roster(known));
  if (!done.ok()) return actors::log_warning("cannot save the peer table: {}", done.message());
  self->state.written = std::move(known);
}

void keep_lineage(keeper_self self, const std::string& path, const peer_table& nodes) {
  const auto own = nodes.cluster_id();
  if (own == self->state.written_lineage) return;
  const auto done = write_lineage(path, own);
  if (!done.ok()) return actors::log_warning("cannot save the cluster ID: {}", done.message());
  self->state.written_lineage = own;
}

void keep_origin(keeper_self self, const std::string& directory, const peer_table& nodes) {
  auto left = nodes.copied();
  if (left.origin == raft::log_origin::own || left == self->state.written_copies) return;
  const auto done = persistence::note_copied_logs(directory, left);
  if (!done.ok())
    return actors::log_warning("{} is still marked as a copy: {}", directory, done.message());
  if (!is_in_doubt(left.groups, nodes.agreed())) {
    actors::log_info("{} is no longer marked as a copy", directory);
  }
  self->state.written_copies = std::move(left);
}

void keep_notice(const std::string& data, const char* name, const codec::rescue_notice& notice,
                 codec::rescue_notice& written) {
  if (notice == written) return;
  const auto done = write_sealed(data + "/" + name, name, codec::encode_rescue_notice(notice));
  if (!done.ok()) return actors::log_warning("cannot record the rescue: {}", done.message());
  written = notice;
}

roster_keeper_actor::behavior_type make_keeper(keeper_self self, const roster_files& files,
                                               const std::shared_ptr<const peer_table>& nodes) {
  return {[=](nodes_changed) {
    const auto data = persistence::parent_of(files.roster);
    const auto rescues = nodes->rescues();
    keep_notice(data, given_up_file, rescues.fence, self->state.written_rescues.fence);
    keep_notice(data, rescued_file, rescues.made, self->state.written_rescues.made);
    keep_nodes(self, files.roster, *nodes);
    keep_lineage(self, files.lineage, *nodes);
    keep_origin(self, data, *nodes);
  }};
}

}  // namespace

roster_keeper_actor spawn_roster_keeper(caf::actor_system& system, roster_files files,
                                        std::shared_ptr<const peer_table> nodes) {
  return actors::spawn_blocking(system, make_keeper, std::move(files), std::move(nodes));
}

raft::expected<codec::known_nodes, std::string> read_roster(const std::string& path) {
  return read_sealed(path, seal_key, codec::decode_roster, "restore it, or remove it and restart");
}

raft::expected<rescue_records, std::string> read_rescues(const std::string& data,
                                                         const codec::node_storage& self) {
  const auto read = [&](const char* name) {
    return read_sealed(data + "/" + name, name, codec::decode_rescue_notice);
  };
  const auto made = read(rescued_file);
  const auto fence = read(given_up_file);
  if (!made || !fence) return raft::unexpected(made ? fence.error() : made.error());
  // The file may be left over from a data directory that was emptied only in part.
  return rescue_records{*made, fence->names(self) ? *fence : codec::rescue_notice{}};
}

}  // namespace troupe::groups
