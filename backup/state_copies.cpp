#include "backup/state_copies.hpp"

#include <atomic>
#include <filesystem>
#include <thread>

#include "actors/logging.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "codec/unnamed_group.hpp"
#include "groups/member/prepared_state.hpp"
#include "node/node_internals.hpp"
#include "persistence/durable_file.hpp"

namespace troupe {
namespace {

constexpr std::chrono::milliseconds look_pause{20};

error no_such_state(const std::string& group) {
  return {error_code::unknown_group, "there is no group " + group, {}};
}

class copies_of_node final : public state_copies {
 public:
  explicit copies_of_node(std::shared_ptr<node> of) : node_(std::move(of)) {}

  raft::expected<state_copy_ptr, error> copy(const std::string& group) override {
    auto& parts = node_->inside();
    const auto id = stored_group_id(*node_, group);
    if (!id) return raft::unexpected(id.error());
    auto where = scratch_directory() + "/" + std::to_string(++copies_);
    auto manifest = parts.states->export_snapshot(*id, where);
    if (manifest) return std::make_shared<const state_copy>(std::move(where), *std::move(manifest));
    if (manifest.error().code() == persistence::status_code::absent) return state_copy_ptr{};
    actors::log_warning("group {}: exporting its state failed: {}", group,
                        manifest.error().message());
    return raft::unexpected(error{error_code::storage_failed, manifest.error().message(), {}});
  }

  error replace(const std::string& group, const raft::snapshot_point& point,
                codec::group_level level, const std::string& directory) override {
    const auto& parts = node_->inside();
    const auto entry = parts.groups->find(group);
    if (!entry) return no_such_state(group);
    const auto member = entry->actor();
    if (!member) return {error_code::no_leader, "the group is being loaded", {}};
    auto name = std::make_shared<const std::string>(directory);
    const std::weak_ptr<const std::string> needed = name;
    actors::send(*member, actors::peer_messages{{groups::prepared_state(
                              parts.facts->self, level, {point, raft::bytes(name, *name)})}});
    name.reset();
    while (!needed.expired()) std::this_thread::sleep_for(look_pause);
    return {};
  }

  [[nodiscard]] bool is_unused(const std::string& group) const override {
    const auto entry = node_->inside().groups->find(group);
    return entry && entry->gate() != nullptr && entry->gate()->is_unused();
  }

  [[nodiscard]] std::string scratch_directory() const override {
    return node_->inside().snapshots_path + "/copies";
  }
  [[nodiscard]] std::string lasting_directory() const override {
    return persistence::parent_of(node_->inside().roster_path) + "/restore";
  }

 private:
  std::shared_ptr<node> node_;
  std::atomic<std::uint64_t> copies_{0};
};

}  // namespace

state_copy::~state_copy() {
  std::error_code ignored;
  std::filesystem::remove_all(directory, ignored);
}

raft::expected<raft::group_id, error> stored_group_id(node& on, const std::string& group) {
  const auto& parts = on.inside();
  const auto id = codec::stored_id_of(group);
  if (const auto entry = parts.groups->find(group)) return entry->id();
  if (parts.groups->find(id)) return id;
  // A shard's id is not the hash of its name.
  for (const auto& stored : parts.stored->unregistered()) {
    if (stored.stored.name == group) return stored.id;
  }
  if (const auto is_stored = parts.stored->check(id); is_stored && *is_stored) return id;
  return raft::unexpected(no_such_state(group));
}

bool is_shard_of_app(node& on, raft::group_id group) {
  bool is_shard = false;
  on.inside().cluster->read([&](const placement::directory& state) {
    const auto* const record = placement::lookup(state.groups, group);
    is_shard = record != nullptr && state.apps.contains(record->app) && !state.is_kind(record->app);
  });
  return is_shard;
}

std::shared_ptr<state_copies> copies_of(std::shared_ptr<node> of) {
  return std::make_shared<copies_of_node>(std::move(of));
}

}  // namespace troupe
