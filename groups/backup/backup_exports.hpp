// backup_exports: states of groups that somebody fetches in parts, for a backup. Knows nothing of
// HTTP, nor of how a backup is written.
//
// Any thread. Bound: so many copies at a time, each gone when nobody has asked for a part for
// `patience`; copies are made and deleted one after the other, on a thread of their own.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "actors/blocking_work.hpp"
#include "groups/backup/state_copies.hpp"

namespace troupe::groups {

/// What a part begins with. On the wire: do not change.
enum class part_kind : char {
  group = 'g',    ///< index and term, 8 bytes each; the first
  records = 'r',  ///< codec/backup_format.hpp
  end = 'e',      ///< how many records there were and their hash, 8 bytes each; the last
};

class backup_exports {
 public:
  static constexpr std::size_t copies_max = 16;

  explicit backup_exports(std::shared_ptr<state_copies> states,
                          std::chrono::steady_clock::duration patience = std::chrono::minutes(1));

  /// Begins to copy the group as it stands here; the answer names the copy. Errors: overloaded.
  raft::expected<std::string, error> offer(const std::string& group);
  /// Parts are numbered from 0 and read in order; the last one can be had again. Errors: no_leader
  /// while the copy is not ready; refused when this node has nothing of the group yet;
  /// invalid_argument for any other part, and for a copy that is not there, or no longer.
  raft::expected<std::string, error> part(const std::string& name, std::uint64_t number);
  void withdraw(const std::string& name);
  /// Removes those that nobody has asked about for long. False when none is left.
  bool tidy_up();
  [[nodiscard]] std::chrono::steady_clock::duration patience() const { return patience_; }

 private:
  class offered;
  void forget_old();  ///< the lock is held
  /// False when too much work waits: the copy then stays until a later tidy_up().
  bool discard_later(const std::shared_ptr<offered>& copy);

  std::shared_ptr<state_copies> states_;
  std::chrono::steady_clock::duration patience_;
  std::mutex guard_;
  std::uint64_t last_name_ = 0;
  std::map<std::string, std::shared_ptr<offered>> copies_;
  naming::blocking_work making_{1, 2 * copies_max};  ///< ends first
};

}  // namespace troupe::groups
