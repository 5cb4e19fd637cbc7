#include "backup/state_copies.hpp"

#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/directory/tenant_apps.hpp"
#include "node/node_internals.hpp"
#include "persistence/durable_file.hpp"

namespace troupe {

raft::expected<persistence::pinned_state, error> state_copies::pin(raft::group_id group) const {
  auto state = node_->inside().states->pin(group);
  if (state) return *std::move(state);
  if (state.error().code() == persistence::status_code::absent) return persistence::pinned_state{};
  return raft::unexpected(error{error_code::storage_failed, state.error().message(), {}});
}

std::weak_ptr<const void> state_copies::replace(raft::group_id group,
                                                const raft::snapshot_point& point,
                                                groups::state_premise premise,
                                                const std::string& directory) const {
  const auto& parts = node_->inside();
  const auto entry = parts.groups->find(group);
  const auto member = entry ? entry->actor() : std::nullopt;
  if (!member) return {};
  const auto name = std::make_shared<const std::string>(directory);
  actors::send(*member, actors::peer_messages{{groups::prepared_state(
                            parts.facts->self, premise, {point, raft::bytes(name, *name)})}});
  return name;
}

bool state_copies::is_unused(raft::group_id group) const {
  const auto entry = node_->inside().groups->find(group);
  return entry && entry->gate() != nullptr && entry->gate()->is_unused();
}

std::string state_copies::scratch_directory() const {
  return node_->inside().snapshots_path + "/copies";
}

std::string state_copies::lasting_directory() const {
  return persistence::parent_of(node_->inside().roster_path) + "/restore";
}

bool is_shard_of_app(node& on, raft::group_id group) {
  bool is_shard = false;
  on.inside().cluster->read([&](const placement::directory& state) {
    const auto* const record = placement::lookup(state.groups, group);
    is_shard = record != nullptr && state.apps.contains(record->app) &&
               (!state.is_kind(record->app) || placement::has_tenants(state, record->app));
  });
  return is_shard;
}

}  // namespace troupe
