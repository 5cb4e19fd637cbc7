// restorer: receives a backup and replaces its groups' data with it. Once the whole backup is on
// this node's disk and verified, the restore runs to completion by itself, even across restarts.
// Independent of HTTP; backup/restore_plan.hpp has the steps.
//
// Thread-safe. One backup at a time. The steps run on a detached loop, which starts with the
// first restore.
//
// A repetition on any node skips the groups whose restore_record (restored_data.hpp) has its
// backup's identity, although they have data. A restore that finds another record at its end has
// been overtaken by a later one, and fails.
//
// An app with several shards must not be restored in part. So all its shards are checked once more
// when their marks have stopped them. If one has data, the app is left out.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "actors/loop_actor.hpp"
#include "backup/backup_file.hpp"
#include "backup/restore_plan.hpp"
#include "backup/restore_steps.hpp"
#include "backup/state_copies.hpp"
#include "codec/backup_format.hpp"
#include "persistence/open_file.hpp"

namespace troupe::groups {

class placed_restore;
class restore_marks;

enum class restore_state : std::uint8_t {
  none,       ///< none since this node started
  receiving,  ///< the backup is being uploaded
  checking,   ///< it is uploaded and being verified
  restoring,  ///< it is verified; the restore will run to completion
  done,
  failed  ///< before anything was changed, for some of its groups, or for a later restore
};
std::string_view name_of(restore_state s);

struct restore_progress {
  restore_state state = restore_state::none;
  std::string backup;                   ///< identifies the backup
  std::size_t groups = 0;               ///< in the backup
  std::size_t restored = 0;             ///< of those, restored on all nodes
  std::string why;                      ///< of a failure, or what it waits for
  std::vector<std::string> left_out{};  ///< optional groups that the cluster does not have
  std::size_t created = 0;              ///< groups of kinds, while it is `checking`

  [[nodiscard]] bool is_busy() const {
    return state == restore_state::checking || state == restore_state::restoring;
  }
};

struct wanted_restore {
  std::string backup;
  std::vector<std::string> groups;  ///< the backup's other groups are skipped
  bool replace = false;             ///< existing data may be discarded
  /// Those of `groups` that are left out, instead of rejected, if the cluster does not have them.
  std::vector<std::string> optional{};
  // As in the backup's head.
  std::vector<codec::backup_app> apps{};
  std::uint32_t level = 0;
  bool may_reshard = false;  ///< the client can verify an app whose shard count has changed
  /// The client reports the groups of kinds that fail, so their trouble need not stop the others.
  bool allows_failures = false;
  std::map<std::string, raft::group_id> ids{};  ///< only of a share: see restore_plan::ids
  std::uint64_t hold = 0;                       ///< likewise
  std::string origin{};                         ///< likewise
  bool replaces_accounts = false;               ///< see restore_plan
  bool freezes = false;                         ///< only of a share: see restore_plan
};

class restorer {
 public:
  /// Resumes a restore that an earlier run left unfinished in `path`, by default the lasting
  /// directory of `states`. Without `placed`, it restores only groups in which this node votes.
  /// Without `marks`, its groups are a share of a restore that another restorer marks.
  restorer(std::shared_ptr<node> running, std::shared_ptr<state_copies> states,
           std::string path = {}, std::shared_ptr<placed_restore> placed = nullptr,
           std::shared_ptr<restore_marks> marks = nullptr);
  ~restorer();
  restorer(const restorer&) = delete;
  restorer& operator=(const restorer&) = delete;

  /// Prepares for an upload, unless this same backup is being restored or was the last one; the
  /// returned state shows which. Discards a partial upload. Errors: unknown_group, refused (a group
  /// has data, or a voter is down), change_pending (another backup is being restored),
  /// storage_failed.
  raft::expected<restore_progress, error> begin(wanted_restore wanted);
  /// The next bytes of the file. Errors: invalid_argument, storage_failed.
  error take(std::uint64_t offset, std::string_view bytes);
  /// Ends the upload. progress() reports what follows.
  error commit();
  [[nodiscard]] restore_progress progress() const;
  /// The plan of the last restore that this node completed. Each of its groups had the backup's
  /// hash at the index `at`. Reads the disk.
  [[nodiscard]] std::optional<restore_plan> last_plan() const;
  /// Error refused: this node's replica of one of the groups is not restored from `origin`. After
  /// any other error, that is not known.
  [[nodiscard]] error check_restored(const std::vector<std::string>& groups,
                                     const std::string& origin);
  /// Error refused: a rescue or a later restore, perhaps through another node, has replaced the
  /// state of a group of `plan`. After any other error, that is not known.
  [[nodiscard]] error check_current(const restore_plan& plan);
  /// Error no_leader: this node's replica of a fixed group or shard is stranded. Unless `origin` is
  /// empty (see restore_plan), also those of check_groups_are_empty(). Only data gives refused.
  [[nodiscard]] error objection_to(const std::vector<std::string>& groups,
                                   const std::string& origin);
  /// The results of stranded_group() that are not empty, for the groups of kinds or the others.
  [[nodiscard]] std::map<std::string, std::string> stranded_among(
      const std::vector<std::string>& groups, bool of_kinds);
  /// Stops using the node; an unfinished restore resumes at its next start.
  void stop();

 private:
  /// Of an accepted backup. Each phase is repeated until it is complete.
  enum class phase : std::uint8_t { marking, restoring, releasing, unmarking, giving_way };

  [[nodiscard]] std::string incoming() const { return directory_ + "/incoming"; }
  [[nodiscard]] std::string accepted() const { return directory_ + "/accepted"; }
  [[nodiscard]] placement::placement_mode mode() const;
  /// Those of the wanted worker apps and kinds that the cluster does not have.
  [[nodiscard]] raft::expected<std::vector<restored_group>, error> new_groups(
      const wanted_restore& wanted);
  [[nodiscard]] raft::expected<placed_groups, error> admit(
      const wanted_restore& wanted, const std::vector<restored_group>& created,
      const std::vector<codec::backup_app>& resharded, std::map<std::string, std::string>& failed);
  /// Like objection_to(), wherever the groups are placed.
  [[nodiscard]] error objection_to_data(const std::vector<std::string>& groups,
                                        const std::string& origin);
  [[nodiscard]] persistence::status make_ready();
  void wake();
  actors::loop_actor::time_point step();
  void report(restore_state state, std::string why = {});
  /// Empty, or why the backup is rejected.
  [[nodiscard]] std::string accept();
  /// Verifies the whole file, and then creates its worker apps and the groups of its kinds. Returns
  /// the wanted groups, by their names in this cluster, and notes their kinds in `plan`.
  [[nodiscard]] raft::expected<std::vector<codec::backup_group>, std::string> prepare_groups(
      restore_plan& plan);
  /// Empty, or why the backup is rejected.
  [[nodiscard]] std::string create_missing(const codec::backup_head& head,
                                           std::vector<codec::backup_group> of_kinds,
                                           restore_plan& plan);
  /// Calls restore_pauses() for the apps that no earlier attempt has begun to restore.
  [[nodiscard]] error pause_as_saved(const std::vector<codec::backup_app>& apps,
                                     const std::vector<codec::backup_group>& of_kinds,
                                     const std::string& origin);
  /// check_restored(), on a node that holds the group.
  [[nodiscard]] error check_has_backup(const std::string& group, const std::string& origin);
  /// Whether the group is empty, and no earlier attempt has restored it. It fails in `plan` if it
  /// has other data, or if that is unknown.
  [[nodiscard]] bool awaits_data(const std::string& group, restore_plan& plan);
  [[nodiscard]] std::string foreseeable_rejection();
  /// Ends the permissions of the groups that only have the name of a saved one. Notes in `plan`
  /// those that fail, and the IDs of those that stay. Empty, or why the backup is rejected.
  [[nodiscard]] std::string end_other_tenants(const std::vector<codec::backup_group>& of_kinds,
                                              restore_plan& plan);
  [[nodiscard]] raft::expected<restore_plan, std::string> make_plan();
  [[nodiscard]] std::map<raft::group_id, group_status> settled_statuses(
      std::vector<raft::group_id> ids);
  // These two add the groups to the plan. Empty, or why the backup is rejected.
  [[nodiscard]] std::string plan_here(const std::vector<codec::backup_group>& groups,
                                      std::uint64_t now_ms, restore_plan& plan);
  [[nodiscard]] std::string plan_shares(const std::vector<codec::backup_group>& groups,
                                        restore_plan& plan);
  /// Empty, or why the backup is rejected.
  [[nodiscard]] std::string check_level(std::uint32_t needed);
  /// Likewise. Waits a moment for connections that are being made.
  [[nodiscard]] std::string check_voters(const std::vector<restored_group>& groups);
  [[nodiscard]] raft::expected<restore_plan, std::string> with_number(restore_plan plan,
                                                                      std::uint64_t now_ms);
  [[nodiscard]] bool load_plan();
  // These three return the pause before the next step.
  std::chrono::milliseconds advance(restore_plan& plan);
  std::chrono::milliseconds carry_out_here(restore_plan& plan);
  std::chrono::milliseconds carry_out_placed(restore_plan& plan);
  /// Gives way if a shard has a later mark. False also while that is unknown.
  [[nodiscard]] bool is_latest(const restore_plan& plan);
  void wait_for_shards(const restore_plan& plan, const error& why);
  /// False unless all shards have the mark.
  [[nodiscard]] bool mark_shards(const restore_plan& plan, bool is_finished);
  /// Marks the shards, and releases the apps that must keep their data.
  [[nodiscard]] bool stop_apps(restore_plan& plan);
  void stop_paused_tenants(const restore_plan& plan);
  /// Thaws the groups, and finishes the marks of tenants. False if the node is stopping.
  [[nodiscard]] bool release_groups(restore_plan& plan);
  /// Takes those apps out of the plan, and stores it.
  [[nodiscard]] bool check_marked_apps(restore_plan& plan);
  /// See restore_plan::finished.
  [[nodiscard]] raft::expected<std::set<std::string>, std::string> finished_apps(
      const restore_plan& plan);
  restore_steps& steps(restore_plan& plan);
  /// Shows and logs why the restore does not advance; empty if it does.
  void wait_for(std::string obstacle);
  void show_restored(std::size_t count);
  void finish(restore_plan& plan);
  /// Gives way if the plan's hold is over. False also while that is unknown.
  [[nodiscard]] bool keeps_hold(const restore_plan& plan);
  /// The restore fails once the voters that this node has demoted are back.
  void give_way(const std::string& why);
  std::chrono::milliseconds reopen_groups(restore_plan& plan);
  void discard_accepted();
  [[nodiscard]] node_status status_now();
  /// Sleeps for one poll. False if the node is stopping.
  [[nodiscard]] bool pause() const;

  std::shared_ptr<node> node_;
  std::shared_ptr<state_copies> states_;
  std::string directory_;
  std::shared_ptr<placed_restore> placed_;
  std::shared_ptr<restore_marks> marks_;

  std::mutex receiving_;      ///< guards the uploaded file; taken before guard_
  mutable std::mutex guard_;  ///< never held during disk work: I/O threads call progress()
  restore_progress progress_;
  wanted_restore wanted_;                     ///< its groups have their names in this cluster
  std::set<std::string> absent_;              ///< at the start; empty if data may be replaced
  restore_plan first_plan_;                   ///< what is known of the plan before the upload
  std::vector<codec::backup_app> resharded_;  ///< their apps whose shard count changes
  persistence::open_file file_;
  std::uint64_t arrived_ = 0;

  // Only the loop uses these.
  std::optional<restore_plan> plan_;
  std::optional<restore_steps> steps_;   ///< refers to `plan_`
  std::set<std::string> with_channels_;  ///< in the last backup that was checked
  phase phase_ = phase::marking;
  std::string gives_way_for_;
  actors::loop_actor loop_{"restorer", actors::loop_actor::runs::detached};
};

}  // namespace troupe::groups
