// session: commands that take effect only once, however often they are sent (Thesis §6.3). The
// group keeps a session's replies in its replicated state until the client acknowledges them, so
// they survive failover, restarts and snapshots. Independent of what the commands mean.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <string>

#include "raft/expected.hpp"
#include "troupe/group.hpp"

namespace troupe {

struct session_options {
  /// The session expires after being unused for this long: 10 s to 24 h.
  std::chrono::milliseconds time_to_live{3'600'000};
  std::chrono::milliseconds timeout{10'000};  ///< for open()
};

/// Cheap to copy and thread-safe. The processor needs no support for sessions. No function blocks;
/// see troupe::group for where a future may be waited for. A session ends with its node or client.
class session {
 public:
  using opened = raft::expected<session, error>;

  /// Registers a session with the group. `done` is called once, from any thread, and must not
  /// block. It is safe to retry after any error.
  static void open(group where, const session_options& options, std::function<void(opened)> done);
  [[nodiscard]] static std::future<opened> open(group where, const session_options& options = {});

  /// Like group::propose(), but retries until the command has a result, the timeout passes, or the
  /// node or client stops. The command is applied at most once.
  ///
  /// Commands are applied in the order of the propose() calls, even if many are in flight during a
  /// failover. A command that fails does not stop later ones, and is never applied after one of
  /// them. Completions may run in any order. Errors:
  ///   overloaded        too many commands of this session are in flight; see commands_max()
  ///   session_expired   the command was not applied; open a new session
  ///   term_mismatch     the leader's term is not `expected_term`; the command was not applied
  ///   outcome_unknown   an attempt was lost, and no later attempt could find out its result
  ///
  /// A retry gets the first reply, also a rejection with the processor's own code and reason. If
  /// that reply has more than 64 KiB, it gets outcome_unknown with the reason reply_lost. After a
  /// lost attempt, outcome_unknown also replaces term_mismatch, because the old leader may have
  /// accepted that attempt.
  void propose(shared_bytes command, const propose_options& options, completion done) const;
  [[nodiscard]] std::future<result> propose(std::string command,
                                            const propose_options& options = {}) const;

  /// The group that the session was opened with.
  [[nodiscard]] const group& target() const;
  /// The session's ID, which is unique within its group.
  [[nodiscard]] std::uint64_t id() const;
  /// How many commands may be in flight, counted from the oldest: 1,024, or 64 if the session was
  /// opened below feature level 8. Beyond 64, those in flight must total less than 4 MiB.
  [[nodiscard]] std::size_t commands_max() const;

 private:
  class internals;
  explicit session(std::shared_ptr<internals> parts);
  std::shared_ptr<internals> internals_;
};

}  // namespace troupe
