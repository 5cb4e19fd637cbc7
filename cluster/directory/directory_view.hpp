// directory_view: the committed state of this node's directory replica, in memory. The directory's
// processor writes it, and any thread may read it. Independent of commands and of the store.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>
#include <vector>

#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/format/rows.hpp"

namespace troupe::groups {

struct directory_row {
  std::string key;
  std::optional<std::string> value;  ///< none: erased
};

/// See cluster_directory for the functions of the same name.
class directory_view {
 public:
  using listener = std::function<void(const directory_change&)>;

  void read(const std::function<void(const placement::directory&)>& reader) const;
  [[nodiscard]] std::shared_ptr<const placement::directory> snapshot() const;
  [[nodiscard]] std::optional<raft::term> leading_term() const;
  [[nodiscard]] std::uint64_t now_ms() const;
  [[nodiscard]] std::uint64_t last_removal() const { return last_removal_; }
  /// Of the last entry that the view reflects and that was not rejected.
  [[nodiscard]] raft::log_index index() const;
  [[nodiscard]] std::shared_ptr<void> subscribe(listener to_call);

  // For the processor. Each notifies the listeners.
  void replace(placement::directory state, placement::log_clock applied);
  void update(const std::vector<directory_row>& rows, placement::log_clock applied);
  void set_leading_term(std::optional<raft::term> term);

 private:
  [[nodiscard]] std::uint64_t estimated_ms() const;
  void advance(placement::log_clock applied);
  void notify(const directory_change& change);

  mutable std::shared_mutex guard_;
  placement::directory state_;
  std::uint64_t revision_ = 0;  ///< counts the changes of `state_`
  raft::log_index index_;
  std::atomic<std::uint64_t> last_removal_{0};  ///< of `state_`; read without the lock
  std::optional<raft::term> leading_term_;
  /// The log's time was at least `time_ms_` at `time_known_at_`.
  std::uint64_t time_ms_ = 0;
  std::chrono::steady_clock::time_point time_known_at_ = std::chrono::steady_clock::now();

  mutable std::mutex snapshot_guard_;  ///< taken before `guard_`
  mutable std::shared_ptr<const placement::directory> snapshot_;
  mutable std::uint64_t snapshot_revision_ = 0;

  std::mutex listeners_guard_;
  std::vector<std::weak_ptr<listener>> listeners_;
};

}  // namespace troupe::groups
