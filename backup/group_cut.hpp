// group_cut: pins groups that send messages to each other, so that a restore of them neither loses
// nor repeats one. Independent of how they are listed, read and sent. See docs/internals/backup.md.
//
// Not thread-safe. All functions block.
//
// The pause is renewed as the saver goes, and lapses after 10 s. A group of a cut cannot be pinned
// again alone. So if a holder is lost, or another node continues the backup, the saver begins
// again, and after the third lost cut it goes on without one and warns. A cluster without channels
// needs no cut, and neither does a selection of one group.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "backup/app_views.hpp"
#include "backup/rules/cut_rules.hpp"

namespace troupe::groups {

/// For each leader that is asked while messages wait. It allows for an election.
inline constexpr std::chrono::milliseconds cut_patience{3'000};

struct cut_members {
  std::vector<std::string> names;
  std::shared_ptr<const placement::directory> directory;  ///< from which they are
};

class group_cut {
 public:
  struct batch {
    std::vector<std::string> names;
    durable::group_exports pinned;  ///< without parts
  };
  using lister = std::function<raft::expected<cut_members, error>()>;

  /// `timeout` is for a group's leader. An error of `at_work`, which is called often, ends make().
  group_cut(node& on, const durable::app_views& views, std::chrono::milliseconds timeout,
            std::function<error()> at_work);
  /// Drops the views that were not taken.
  ~group_cut();
  group_cut(const group_cut&) = delete;
  group_cut& operator=(const group_cut&) = delete;

  /// Pins the groups that `list` returns while messages are paused. `expected` are those that are
  /// known before. A group whose channels do not fit after several attempts gets a warning.
  error make(std::vector<std::string> expected, const lister& list);
  /// In the order of the list. The caller drops its view. Empty after the last one.
  batch take_batch();
  /// Keeps the views from expiring.
  void keep() const;

 private:
  class pause;

  error await_leaders(const std::vector<std::string>& names);
  raft::expected<cut_members, error> pin_all(const lister& list, bool is_last);
  /// True if another attempt may be better. Otherwise it has given the groups their warnings.
  raft::expected<bool, error> check(const cut_members& listed, bool is_last);
  void warn(const channel_doubts& doubts);
  void drop();

  node& node_;
  const durable::app_views& views_;
  const std::chrono::milliseconds timeout_;
  const std::function<error()> at_work_;
  durable::leader_wait wait_;
  std::deque<batch> batches_;
};

}  // namespace troupe::groups
