// state_copies: exports and imports the states of a running node's groups as files, for backups.
// Independent of the backup format and of how the members are brought into agreement.
#pragma once

#include <memory>
#include <string>

#include "codec/group_level.hpp"
#include "persistence/snapshot.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe {

class node;

/// The files are deleted when the last reader releases them.
struct state_copy {
  state_copy(std::string where, persistence::snapshot_manifest what)
      : directory(std::move(where)), manifest(std::move(what)) {}
  ~state_copy();
  state_copy(const state_copy&) = delete;
  state_copy& operator=(const state_copy&) = delete;

  std::string directory;  ///< for persistence/database/snapshot_tables.hpp
  persistence::snapshot_manifest manifest;
};
using state_copy_ptr = std::shared_ptr<const state_copy>;

class state_copies {
 public:
  state_copies() = default;
  state_copies(const state_copies&) = delete;
  state_copies& operator=(const state_copies&) = delete;
  virtual ~state_copies() = default;

  /// Exports the group's local state at one index; null if it has applied nothing. Blocks only the
  /// caller, until the files are written. Errors: unknown_group, storage_failed.
  virtual raft::expected<state_copy_ptr, error> copy(const std::string& group) = 0;
  /// Replaces the group's state with the snapshot in `directory`, consuming its files, if this node
  /// is the only voter, has the snapshot's configuration and level, and has nothing beyond it: see
  /// groups/member/prepared_state.hpp. Blocks until done; a replica that has then applied the
  /// snapshot's index has the state. Errors: unknown_group, no_leader (the group is being loaded).
  virtual error replace(const std::string& group, const raft::snapshot_point& point,
                        codec::group_level level, const std::string& directory) = 0;
  /// See request_gate::is_unused(). False for a group without a gate.
  [[nodiscard]] virtual bool is_unused(const std::string& /*group*/) const { return false; }
  /// For the caller's temporary files; emptied when the node starts.
  [[nodiscard]] virtual std::string scratch_directory() const = 0;
  /// Likewise, but kept across restarts.
  [[nodiscard]] virtual std::string lasting_directory() const = 0;
};

/// Of a registered or an unregistered group. Error: unknown_group.
raft::expected<raft::group_id, error> stored_group_id(node& on, const std::string& group);

/// By the node's view of the directory, so also if no node has the app's code.
bool is_shard_of_app(node& on, raft::group_id group);

/// Keeps the node alive.
std::shared_ptr<state_copies> copies_of(std::shared_ptr<node> of);

}  // namespace troupe
