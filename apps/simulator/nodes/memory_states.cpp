// The state_store that the simulation links in place of RocksDB's, which has threads of its own and
// takes longer to open than a seed to run. Logs are never compacted here, so it has no snapshots.
#include <map>
#include <vector>

#include "apps/simulator/nodes/machine.hpp"
#include "codec/checksum.hpp"
#include "persistence/memory_state.hpp"
#include "persistence/state_store.hpp"

namespace troupe::persistence {
namespace {

using memory_groups = std::map<raft::group_id, std::shared_ptr<memory_state>>;

/// By path.
std::map<std::string, memory_groups> all_memory_stores;

status without_snapshots() {
  return {status_code::io_error, "the simulation has no snapshots"};
}

std::shared_ptr<memory_state> reopened(memory_state& old, const raft::configuration& initial) {
  old.fence();
  auto fresh = std::make_shared<memory_state>(initial);
  const auto point = old.point();
  if (point.index.is_none()) return fresh;
  const auto write = fresh->begin();
  for (const auto& [key, value] : old.keys()) write->put(key, value);
  for (const auto& [key, value] : old.own_keys()) write->own().put(key, value);
  const auto& peers = point.peers.voters.empty() ? initial : point.peers;
  static_cast<void>(write->commit({point.index, point.term, peers}));
  return fresh;
}

}  // namespace

class state_store::impl {
 public:
  memory_groups& groups;
};

state_store::state_store(std::shared_ptr<impl> held) : impl_(std::move(held)) {}
state_store::~state_store() = default;

raft::expected<std::unique_ptr<state_store>, status> state_store::open(
    const state_store_options& options) {
  return std::unique_ptr<state_store>(
      new state_store(std::make_shared<impl>(impl{all_memory_stores[options.path]})));
}

raft::expected<std::shared_ptr<group_state>, status> state_store::open_group(
    raft::group_id group, const raft::configuration& initial) {
  auto& state = impl_->groups[group];
  state = state ? reopened(*state, initial) : std::make_shared<memory_state>(initial);
  return std::shared_ptr<group_state>(state);
}

status state_store::erase_all(std::span<const raft::group_id> groups) {
  for (const auto group : groups) {
    if (const auto erased = impl_->groups.extract(group)) erased.mapped()->fence();
  }
  return {};
}

raft::expected<content, status> state_store::content_of(raft::group_id group) const {
  const auto found = impl_->groups.find(group);
  if (found == impl_->groups.end() || found->second->applied().is_none()) {
    return raft::unexpected(status(status_code::absent, "nothing is applied"));
  }
  std::uint64_t hash = 0;
  for (const auto& [key, value] : found->second->keys()) {
    hash += codec::checksum64(key) * (codec::checksum64(value) | 1U);
  }
  const auto point = found->second->point();
  return content{{point.index, point.term}, hash};
}

raft::expected<snapshot_manifest, status> state_store::export_snapshot(raft::group_id,
                                                                       const std::string&) {
  return raft::unexpected(without_snapshots());
}
status state_store::install_snapshot(raft::group_id, const std::string&, table_origin) {
  return without_snapshots();
}
raft::expected<pinned_state, status> state_store::pin(raft::group_id group) const {
  const auto found = impl_->groups.find(group);
  if (found == impl_->groups.end() || found->second->applied().is_none()) {
    return raft::unexpected(status(status_code::absent, "nothing is applied"));
  }
  // Only comparisons pin a state here, and they read only the processor's keys.
  memory_changes records;
  for (const auto& [key, value] : found->second->keys()) {
    records.emplace_hint(records.end(), static_cast<char>(state_space::data) + key, value);
  }
  memory_space copy;
  copy.apply(std::move(records));
  const auto point = found->second->point();
  return pinned_state{{point.index, point.term}, copy.view()};
}
void state_store::begin_closing() {}
status state_store::flush() {
  return {};
}
raft::log_index state_store::durable_applied(raft::group_id) const {
  return {};
}
void state_store::distrust(raft::group_id) {}
void state_store::reclaim(bool) {}
status state_store::scrub(const std::function<bool()>&) {
  return {};
}
std::uint64_t state_store::estimated_bytes(raft::group_id) const {
  return 0;
}
std::uint64_t state_store::held_bytes() const {
  return 0;
}
std::uint64_t state_store::held_bytes_max() const {
  return state_store_options{}.held_bytes_max;
}
bool state_store::is_out_of_space() const {
  return false;
}

}  // namespace troupe::persistence

void troupe::simulated::erase_states(const std::string& path) {
  persistence::all_memory_stores.erase(path);
}

const troupe::persistence::memory_keys* troupe::simulated::stored_rows(const std::string& path,
                                                                       raft::group_id group) {
  const auto& groups = persistence::all_memory_stores[path];
  const auto found = groups.find(group);
  return found == groups.end() ? nullptr : &found->second->keys();
}
