// restorer: takes in a backup and puts it in place of what its groups hold, through to the end,
// whatever is interrupted meanwhile: from the moment at which the whole backup lies on this node's
// disk, checked, it goes on by itself, also after a restart. Knows nothing of HTTP;
// groups/backup/restore_plan.hpp says what the steps are.
//
// Any thread. One backup at a time. A thread of its own carries the steps out.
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
#include <string_view>
#include <thread>
#include <vector>

#include "codec/backup_format.hpp"
#include "groups/backup/restore_plan.hpp"
#include "groups/backup/state_copies.hpp"
#include "persistence/open_file.hpp"

namespace troupe::groups {

enum class restore_state : std::uint8_t {
  none,       ///< none since this node started
  receiving,  ///< the backup is arriving
  checking,   ///< it is here, and is being read
  restoring,  ///< it is whole: from here on it is carried out, whatever happens
  done,
  failed  ///< before anything was changed
};
std::string_view name_of(restore_state s);

struct restore_progress {
  restore_state state = restore_state::none;
  std::string backup;                   ///< names it
  std::size_t groups = 0;               ///< that it holds
  std::size_t restored = 0;             ///< of them those that are in place on all nodes
  std::string why;                      ///< of a failure
  std::vector<std::string> left_out{};  ///< optional groups that the cluster does not have
};

struct wanted_restore {
  std::string backup;
  std::vector<std::string> groups;  ///< others of the backup are left out
  bool replace = false;             ///< what the groups hold may be lost
  /// Those of `groups` that are left out, instead of rejected, if the cluster does not have them.
  std::vector<std::string> optional{};
};

class restorer {
 public:
  /// Goes on with what the node's last life left unfinished.
  restorer(std::shared_ptr<cluster_view> view, std::shared_ptr<state_copies> states);
  ~restorer();
  restorer(const restorer&) = delete;
  restorer& operator=(const restorer&) = delete;

  /// Makes ready for the bytes of a backup, unless this very one is being restored or was the last:
  /// the answer says what to do. Whatever was arriving is forgotten. Errors: unknown_group,
  /// refused (a group has data), change_pending (another backup is being restored), storage_failed.
  raft::expected<restore_progress, error> begin(const wanted_restore& wanted);
  /// The next bytes of the file. Errors: invalid_argument, storage_failed.
  error take(std::uint64_t offset, std::string_view bytes);
  /// All bytes are here. How it goes on is what progress() says.
  error commit();
  [[nodiscard]] restore_progress progress() const;
  /// The plan of the last restore that this node completed. Each of its groups had the backup's
  /// hash at the index `at`. Reads the disk.
  [[nodiscard]] std::optional<restore_plan> last_plan() const;
  /// Lets go of the node; what is unfinished goes on when it starts again.
  void stop();

 private:
  [[nodiscard]] std::string incoming() const { return directory_ + "/incoming"; }
  [[nodiscard]] std::string accepted() const { return directory_ + "/accepted"; }
  [[nodiscard]] error objection_to(const std::vector<std::string>& groups, bool replace);
  [[nodiscard]] persistence::status make_ready();
  void start_worker(std::function<void()> work);
  void report(restore_state state, std::string why = {});
  /// Empty, or why the backup is not taken.
  [[nodiscard]] std::string accept();
  [[nodiscard]] raft::expected<restore_plan, std::string> make_plan();
  void carry_out();
  void finish(const restore_plan& plan);
  void carry_out(const restore_plan& plan, const std::vector<due_step>& due,
                 const node_status& now);
  [[nodiscard]] std::string take_states(const restore_plan& plan, const std::vector<due_step>& due);
  [[nodiscard]] std::string take_state(const restored_group& wanted, const group_status& now,
                                       const codec::backup_group& saved,
                                       codec::backup_reader& from);
  [[nodiscard]] node_status status_now();
  /// False when there is no time for it: the node stops.
  bool pause(std::chrono::milliseconds length);

  std::shared_ptr<cluster_view> view_;
  std::shared_ptr<state_copies> states_;
  std::string directory_;

  std::mutex receiving_;      ///< of the file that arrives; taken before guard_
  mutable std::mutex guard_;  ///< never held while the disk works: I/O threads ask for progress()
  std::condition_variable woken_;
  restore_progress progress_;
  std::vector<std::string> wanted_;  ///< the groups to restore, by their names in this cluster
  persistence::open_file file_;
  std::uint64_t arrived_ = 0;
  std::atomic<bool> stopping_ = false;
  std::thread worker_;  ///< checks, then carries out
};

}  // namespace troupe::groups
