// metered_state: a group's state that can tell its exact size, which is the sum of the bytes of the
// processor's keys and values. RocksDB's estimate cannot serve for a quota: it is of compressed
// data, and includes deleted and overwritten values until a compaction.
//
// The size is one count of a view, plus the growth of each batch since. A batch learns its growth
// by reading each value that it replaces. While the meter is off, batches pass untouched.
// Independent of how the state is stored, and of what the size is used for. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "persistence/group_state.hpp"

namespace troupe::persistence {

struct size_reading {
  enum class quality : std::uint8_t {
    unknown,   ///< the meter needs a count
    at_least,  ///< a count is in progress
    exact
  };
  quality is = quality::unknown;
  std::uint64_t bytes = 0;
  /// The sum over all batches that have made the state larger. It never falls.
  std::uint64_t grown_bytes = 0;
  raft::log_index applied{};  ///< the entry that the reading is of
};

class metered_state final : public group_state, public std::enable_shared_from_this<metered_state> {
 public:
  explicit metered_state(std::shared_ptr<group_state> stored) : stored_(std::move(stored)) {}

  [[nodiscard]] applied_state point() const override { return stored_->point(); }
  [[nodiscard]] raft::log_index applied() const override { return stored_->applied(); }
  [[nodiscard]] std::unique_ptr<state_write> begin() override;
  [[nodiscard]] std::unique_ptr<state_view> view() const override { return stored_->view(); }
  [[nodiscard]] std::unique_ptr<state_view> own_view() const override {
    return stored_->own_view();
  }

  void set_metered(bool is_metered);
  /// Does not wait for a batch that is being committed.
  [[nodiscard]] size_reading size();
  /// Counts about `bytes_max` further bytes, and blocks meanwhile. False if there is no more to do:
  /// the size is exact, the meter is off, or a read has failed. Only one thread may call it.
  bool count(std::uint64_t bytes_max);

 private:
  class metered_write;
  struct unfinished_count {
    std::unique_ptr<state_view> view;
    std::string next_key{};
  };

  void check_continuity();
  void forget();
  void publish();

  const std::shared_ptr<group_state> stored_;
  std::atomic<bool> is_metered_{false};

  std::mutex guard_;  ///< for what follows. A metered batch holds it while it commits
  size_reading::quality quality_ = size_reading::quality::unknown;
  std::shared_ptr<unfinished_count> count_;
  /// Negative if keys were erased that the count has not reached yet.
  std::int64_t bytes_ = 0;
  std::uint64_t grown_bytes_ = 0;
  raft::log_index metered_to_;

  std::mutex reading_guard_;
  size_reading reading_;
};

}  // namespace troupe::persistence
