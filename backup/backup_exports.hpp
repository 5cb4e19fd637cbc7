// backup_exports: exported group states that a client fetches in parts, for a backup. Independent
// of HTTP and of the backup file format.
//
// Thread-safe. Bound: `copies_max` exports, each deleted when no part has been requested for
// `idle_timeout`. Exports are created and deleted one at a time, on their own thread.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "actors/blocking_work.hpp"
#include "backup/state_copies.hpp"

namespace troupe::groups {

/// The first byte of a part. On the wire: do not change.
enum class part_kind : char {
  group = 'g',    ///< index and term, 8 bytes each; the first
  records = 'r',  ///< codec/backup_format.hpp
  end = 'e',      ///< record count and hash, 8 bytes each; the last
};

/// The first or the last part.
std::string part_of_numbers(part_kind kind, std::uint64_t first, std::uint64_t second);

class backup_exports {
 public:
  static constexpr std::size_t copies_max = 16;

  explicit backup_exports(
      std::shared_ptr<state_copies> states,
      std::chrono::steady_clock::duration idle_timeout = std::chrono::minutes(1));

  /// Starts exporting the group's local state, and returns the export's name. Errors: overloaded.
  raft::expected<std::string, error> offer(const std::string& group);
  /// Parts are numbered from 0 and read in order; the latest one can be read again. Errors:
  /// no_leader while the export is not ready; refused if this node has no data of the group yet;
  /// invalid_argument for any other part, and for an unknown or expired export.
  raft::expected<std::string, error> part(const std::string& name, std::uint64_t number);
  void withdraw(const std::string& name);
  /// Removes idle exports. False if none is left.
  bool tidy_up();
  [[nodiscard]] std::chrono::steady_clock::duration idle_timeout() const { return idle_timeout_; }

 private:
  class exported_state;
  void forget_old();  ///< the lock is held
  /// False if the queue is full: the export then stays until a later tidy_up().
  bool discard_later(const std::shared_ptr<exported_state>& copy);

  std::shared_ptr<state_copies> states_;
  std::chrono::steady_clock::duration idle_timeout_;
  std::mutex guard_;
  std::uint64_t last_name_ = 0;
  std::map<std::string, std::shared_ptr<exported_state>> copies_;
  actors::blocking_work making_{1, 2 * copies_max};  ///< destroyed first
};

}  // namespace troupe::groups
