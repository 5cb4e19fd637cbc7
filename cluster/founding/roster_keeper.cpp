#include "cluster/founding/roster_keeper.hpp"

#include <filesystem>

#include "actors/logging.hpp"
#include "cluster/founding/lineage_file.hpp"
#include "cluster/planning/shard_replicas.hpp"
#include "persistence/copied_directory.hpp"
#include "persistence/durable_file.hpp"
#include "persistence/sealed_record.hpp"

namespace troupe::groups {
namespace {

constexpr std::string_view seal_key = "roster";

struct keeper_state {
  static inline const char* name = "roster_keeper";
  keeper_state() = default;
  codec::known_nodes written;
  codec::lineage written_lineage;
  std::optional<persistence::copied_logs> written_copies;
};

using keeper_self = roster_keeper_actor::stateful_pointer<keeper_state>;

void keep_nodes(keeper_self self, const std::string& path, const peer_table& nodes) {
  auto known = nodes.remembered();
  if (known == self->state.written) return;
  const auto done =
      persistence::replace_file(path, persistence::seal(seal_key, codec::encode_roster(known)));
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

roster_keeper_actor::behavior_type make_keeper(keeper_self self, const roster_files& files,
                                               const std::shared_ptr<const peer_table>& nodes) {
  return {[=](nodes_changed) {
    keep_nodes(self, files.roster, *nodes);
    keep_lineage(self, files.lineage, *nodes);
    keep_origin(self, persistence::parent_of(files.roster), *nodes);
  }};
}

}  // namespace

roster_keeper_actor spawn_roster_keeper(caf::actor_system& system, roster_files files,
                                        std::shared_ptr<const peer_table> nodes) {
  return actors::spawn_blocking(system, make_keeper, std::move(files), std::move(nodes));
}

raft::expected<codec::known_nodes, std::string> read_roster(const std::string& path) {
  if (!std::filesystem::exists(path)) return codec::known_nodes{};
  const auto text = persistence::read_file(path);
  if (!text) return raft::unexpected(text.error().message());
  const auto body = persistence::unseal(seal_key, *text);
  if (!body) return raft::unexpected(path + " is corrupt; restore it, or remove it and restart");
  auto known = codec::decode_roster(*body);
  if (!known) return raft::unexpected(path + ": " + known.error().what);
  return std::move(*known);
}

}  // namespace troupe::groups
