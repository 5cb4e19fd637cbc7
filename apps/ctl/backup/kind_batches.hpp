// kind_batches: has a node pin the groups of kinds, a batch at a time. Independent of the backup
// file.
#pragma once

#include <chrono>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "apps/ctl/backup/app_view.hpp"
#include "backup/rules/job_report.hpp"

namespace troupe::apps {

struct exported_group {
  groups::job_outcome outcome = groups::job_outcome::done;
  std::string message{};             ///< the warning, or the cause of the failure
  std::vector<std::string> parts{};  ///< the first ones; the view has the others
  raft::group_id id{};               ///< of a kind's group, unless the node is of release 0.6.0

  [[nodiscard]] bool has_state() const {
    return outcome == groups::job_outcome::done || outcome == groups::job_outcome::warned;
  }
};

struct exported_batch {
  std::vector<exported_group> groups{};  ///< at least one; by their shard numbers in the view
  std::unique_ptr<app_view> view{};      ///< null if no part is left to fetch
  bool is_directory_current = true;
};

/// The endpoints, beginning with those that reach a majority of the directory, and then by how much
/// of its log they have applied. False with them if none reaches a majority.
std::pair<std::vector<std::string>, bool> by_directory_progress(const session& s);

class kind_batches {
 public:
  kind_batches(session& s, std::vector<std::string> endpoints, bool expects_majority)
      : session_(s), endpoints_(std::move(endpoints)), expects_majority_(expects_majority) {}

  /// Pins the first of the groups: as many as a node takes at once.
  raft::expected<exported_batch, failure> pin(std::span<const std::string> names,
                                              std::chrono::milliseconds patience);

 private:
  session& session_;
  std::vector<std::string> endpoints_;  ///< the first is asked first
  bool expects_majority_;               ///< of the directory
};

}  // namespace troupe::apps
