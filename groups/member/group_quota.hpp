// group_quota: enforces the quota of a kind's group on its leader, before the log, by quota_rule.
// With a size limit, followers measure their state too, so that a new leader knows the size at
// once. Without a quota it does nothing. Independent of where quotas are stored.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "groups/member/replica_parts.hpp"
#include "persistence/metered_state.hpp"

namespace troupe::groups {

class quota_rule;

class group_quota {
 public:
  explicit group_quota(const replica_parts& replica);
  ~group_quota();
  group_quota(const group_quota&) = delete;
  group_quota& operator=(const group_quota&) = delete;

  /// Returns the state that the replica must use in place of `stored`.
  [[nodiscard]] std::shared_ptr<persistence::group_state> meter(
      std::shared_ptr<persistence::group_state> stored);
  /// Call it in each flush, before admit().
  void update();
  /// Returns the proposals that may go into the log, and fails those over the quota. The others
  /// stay in `proposals` for a later flush, which applied() and next_deadline() bring about.
  [[nodiscard]] std::vector<propose_request> admit(std::vector<propose_request>& proposals,
                                                   clock::time_point now);
  /// More entries are applied.
  void applied();
  [[nodiscard]] clock::time_point next_deadline() const;
  [[nodiscard]] quota_status status(clock::time_point now);

 private:
  void refresh();
  void ask_for_count(bool is_urgent);
  void fail_overdue(std::vector<propose_request>& proposals, clock::time_point now);

  const replica_parts& replica_;
  std::shared_ptr<persistence::metered_state> state_;  ///< null unless the group is of a kind
  std::uint64_t revision_ = UINT64_MAX;
  quota_status known_;
  std::unique_ptr<quota_rule> rule_;  ///< of `rule_term_`; null without a quota
  raft::term rule_term_;
  /// The size counter has a job of that urgency as long as it shares the pointer.
  std::weak_ptr<void> background_count_;
  std::weak_ptr<void> urgent_count_;
  bool is_holding_ = false;  ///< this flush has left proposals to wait
  clock::time_point overdue_check_at_{};
};

}  // namespace troupe::groups
