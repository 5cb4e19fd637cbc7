// directory_keeper: one node's part in keeping the directory current. It registers the node, as the
// leader corrects the records (record_rules.hpp), and makes the directory's members follow the
// ordinary groups (directory_follower.hpp). Independent of placement decisions.
//
// Thread-safe and non-blocking. Its own thread looks for changes once per heartbeat, and has at
// most 256 proposals in flight. After a failure it tries again an election timeout later.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <tuple>
#include <vector>

#include "cluster/directory/directory_follower.hpp"

namespace troupe::groups {

class directory_keeper : public std::enable_shared_from_this<directory_keeper> {
 public:
  /// `is_adding` says whether the program may still add groups or apps.
  directory_keeper(const node_parts& node, std::shared_ptr<local_backend> backend,
                   std::shared_ptr<neighbours> others, std::function<bool()> is_adding);
  ~directory_keeper();
  directory_keeper(const directory_keeper&) = delete;
  directory_keeper& operator=(const directory_keeper&) = delete;

  void start();
  /// Idempotent.
  void stop();

  /// Changes the members of an ordinary group. `done` waits until the directory's learners have
  /// followed, so that the caller may add a removed node again with new data.
  void change_members(const std::string& group, codec::membership_request wanted,
                      std::function<void(error)> done);

 private:
  /// All that the records depend on, apart from the directory: see look().
  using inputs = std::tuple<std::uint64_t, std::size_t, bool, placement::node_list>;

  void run();
  void look();
  void follow_groups(bool has_changed);
  void correct_records(const placement::node_list& unreachable);
  [[nodiscard]] placement::node_description describe_node() const;
  void directory_changed();
  /// Ends one request of correct_records().
  void finished(bool has_succeeded, bool has_caught_up);
  [[nodiscard]] std::chrono::milliseconds timeout() const {
    return facts_->tick * facts_->election_timeout_ticks;
  }

  std::shared_ptr<const node_facts> facts_;
  std::shared_ptr<const local_groups> groups_;
  std::shared_ptr<cluster_directory> cluster_;
  std::shared_ptr<const app_table> apps_;
  std::shared_ptr<const actors::apply_monitors> monitors_;
  std::shared_ptr<local_backend> backend_;
  std::shared_ptr<directory_follower> follower_;
  std::function<bool()> is_adding_;
  std::shared_ptr<void> subscription_;

  // Only the thread uses these.
  inputs seen_;
  clock::time_point follow_at_;

  std::mutex guard_;  ///< of what follows
  std::condition_variable woken_;
  bool is_woken_ = false;
  bool is_stopping_ = false;
  bool is_following_ = false;
  bool is_dirty_ = true;        ///< the records may need a correction
  bool has_caught_up_ = false;  ///< since the last correction
  std::size_t in_flight_ = 0;
  clock::time_point retry_at_;

  std::once_flag stopped_;
  std::thread thread_;
};

}  // namespace troupe::groups
