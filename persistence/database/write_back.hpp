// write_back: brings what groups hold to the database, all of it in few large sorted parts, on a
// thread of its own. A group's writes of one round go in one part, and the point applied with them.
// Knows nothing of what is written.
//
//   pace   a round when something is held, then a pause of fifty times what the round took, from
//          5 ms to write_back_options::pause_max: a key that is written often is written once
//   nice   0: it shares locks with apply, those of the allocator among them, and with a lower
//          priority it would hold them for as long as the cores are busy
//   part   a large one is a table of its own, a small one a batch, and a large one, too, while
//          RocksDB slows writers down. One that discards a prefix is a batch, followed by a flush
//   bound  held_bytes_max over all groups; beyond it commits are told to wait, but those of groups
//          that hold little only beyond twice that. From half of it on there is no pause
//   cache  written logs of up to half as many bytes stay readable (written_logs.hpp)
//   fails  a failed write is the last one: what is held stays readable, commits say why. Where only
//          memory, descriptors or room on the disk are short it is made again, a second later
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "persistence/database/change_log.hpp"
#include "persistence/database/held_writes.hpp"
#include "persistence/database/written_logs.hpp"
#include "persistence/status.hpp"

namespace rocksdb {
class DB;
}

namespace troupe::persistence {

struct write_back_options {
  std::uint64_t held_bytes_max = 64U << 20U;
  std::chrono::milliseconds pause_max{2000};
  std::uint64_t table_bytes_min = 1U << 20U;
  std::function<void(bool has_begun)> writing = {};  ///< see state_store_options
};

struct key_span {
  std::string first;
  std::string last;
  std::uint64_t erased_bytes = 0;  ///< an estimate
};

class write_back {
 public:
  write_back(std::shared_ptr<rocksdb::DB> db, const write_back_options& options);
  /// Writes what is held.
  ~write_back();
  write_back(const write_back&) = delete;
  write_back& operator=(const write_back&) = delete;

  /// Whether a group may commit now: stalled while too much is held, or the failure of a write.
  [[nodiscard]] status admits(const held_writes& group);
  /// Takes the changes over; or, where that throws, none of them.
  void add(const std::shared_ptr<held_writes>& group, change_log& committed);
  /// What the group holds will never be needed again.
  void drop(held_writes& group);
  /// Returns when the database has what is held now; blocks.
  status write_all();
  /// Covers the keys whose erasure was written since the last call.
  std::optional<key_span> take_erased();
  /// What take_erased() would return.
  [[nodiscard]] std::optional<key_span> erased();
  [[nodiscard]] std::uint64_t held_bytes() const { return held_bytes_; }
  [[nodiscard]] std::uint64_t held_bytes_max() const { return options_.held_bytes_max; }
  /// Whether the last round failed for lack of disk space. A quota or a copy-on-write file system
  /// can cause that while the disk reports free space.
  [[nodiscard]] bool is_out_of_space() const { return is_out_of_space_; }

 private:
  using groups = std::vector<std::shared_ptr<held_writes>>;

  void run();
  void wait_for_work(std::unique_lock<std::mutex>& lock);
  void note(const std::shared_ptr<held_writes>& group, bool is_pressing) noexcept;
  void round_ended(status outcome, const groups& held);
  status write_round(const groups& held);
  status write(const groups& held);
  status check_room(std::uint64_t bytes);
  status write_part(std::vector<std::vector<change>> of_groups,
                    const std::vector<std::string>& discarded);
  void note_erased(key_span span);
  status write_batch(const std::vector<change>& sorted, const std::vector<std::string>& discarded);
  void pause(std::unique_lock<std::mutex>& lock, std::chrono::steady_clock::duration took);

  std::shared_ptr<rocksdb::DB> db_;
  write_back_options options_;
  std::atomic<std::uint64_t> held_bytes_ = 0;
  std::atomic<bool> is_out_of_space_ = false;
  written_logs written_{options_.held_bytes_max / 2};  ///< used only by the thread

  std::mutex mutex_;  ///< guards what follows it
  std::condition_variable wake_;
  std::condition_variable round_over_;
  groups waiting_;  ///< hold something that no round has seen
  std::uint64_t rounds_asked_ = 0;
  std::uint64_t rounds_answered_ = 0;
  bool is_pressed_ = false;  ///< the next round comes without a pause
  bool is_ending_ = false;
  std::optional<key_span> erased_;
  status failed_;
  status lacking_;  ///< why the last round has to be made again

  std::thread thread_;
};

}  // namespace troupe::persistence
