// apply_gate: decides for each committed entry of a replica whether it is applied, skipped, or
// halts the replica. A halted replica applies nothing more until it starts again; it still reads
// ahead, because the decision to skip an entry comes later in the log than the entry. Independent
// of the processor and of actors.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "actors/applying/monitored_state.hpp"
#include "actors/logged_command.hpp"
#include "raft/entry.hpp"

namespace troupe::actors {

inline bool is_command(const raft::entry& e) {
  return is_command(e.type);
}

class apply_gate {
 public:
  explicit apply_gate(std::shared_ptr<monitored_state> state);

  /// Call it with committed entries as soon as they are known.
  void read_ahead(const raft::entries& committed);
  /// Call it after each entry that is not a command.
  void reload();

  /// True if `e` can join a batch without decide().
  [[nodiscard]] bool is_ordinary(const raft::entry& e) const {
    return !is_command(e) || (supported_.contains(version_) && !is_marked(e));
  }
  enum class decision : std::uint8_t { apply, skip, halt };
  /// `next` is the entry after the last applied one. It is a bundle only if it is ordinary.
  decision decide(const raft::entry& next);

  /// Adds what the processor gets for an entry that has commands.
  void add_commands(const raft::entry& e, std::vector<logged_command>& to) const;
  /// Records the skip of a command that the processor does not see.
  reply skip(persistence::state_batch& own, const raft::entry& e) const;
  /// Whether an operator has set actors aside in this skipped command, instead of skipping it all.
  [[nodiscard]] bool sets_actors_aside(const raft::entry& e) const;
  /// For a skipped command that the processor does see: has the batch that applies it record the
  /// skip. Returns the actors to set aside, or none if it is skipped as a whole.
  [[nodiscard]] std::set<std::string> skip_with_next_batch(const raft::entry& e);

  /// Whether a handler was abandoned since the last call. Nothing is applied after that.
  bool has_lost_processor();
  /// The entry at which the replica is suspended can now be passed: it should start again.
  [[nodiscard]] bool may_resume() const;

 private:
  [[nodiscard]] bool is_marked(const raft::entry& e) const;
  void log_skip(const raft::entry& e) const;
  decision halt(codec::replica_state why, const raft::entry& at);
  [[nodiscard]] bool comes_too_late(const raft::entry& e) const;

  std::shared_ptr<monitored_state> state_;
  version_range supported_;
  std::uint32_t version_ = 1;
  codec::group_level level_ = codec::group_level::level_0;
  std::set<entry_id> decided_;  ///< to be skipped, or applied with actors set aside
  std::set<entry_id> failed_;   ///< crashed in earlier runs of this program, or held and halted
  std::uint32_t abandoned_calls_ = 0;
  bool is_halted_ = false;
};

}  // namespace troupe::actors
