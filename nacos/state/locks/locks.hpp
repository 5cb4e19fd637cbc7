// locks: named locks that one client at a time holds for a duration of its choice. Independent of
// connections and of how waiting clients are notified. nacos/behaviour#locks.
//
// Time comes from the proposers' stamps, and expiry is checked when a command is applied: an
// expired lock counts as free. Limit: locks_max held at a time.
#pragma once

#include <atomic>
#include <functional>
#include <utility>

#include "groups/built_in_processor.hpp"
#include "nacos/state/locks/lock_messages.hpp"
#include "nacos/state/recent_requests.hpp"
#include "troupe/processor.hpp"

namespace troupe::processors {

class lock_table : public processor, public never_blocks, public groups::built_in_processor {
 public:
  static constexpr std::string_view group_name = "nacos_lock";
  static constexpr std::uint64_t locks_max_default = 100'000;

  explicit lock_table(std::uint64_t locks_max = locks_max_default) : locks_max_(locks_max) {}

  /// `passed_on` is called after a commit that reserved a lock for a waiting owner, and must not
  /// block. Call this before the processor is added to a node.
  void observe(std::function<void()> passed_on) { passed_on_ = std::move(passed_on); }

  [[nodiscard]] std::string group() const override { return std::string(group_name); }
  troupe::reply apply(const command& entry, persistence::state_batch& batch) override;
  void committed() override;
  /// Serves locks::availability_query. The reply is a hint: only a command acquires a lock.
  [[nodiscard]] troupe::reply query(std::string_view request,
                                    const persistence::state_view& view) const override;

 private:
  locks::reply perform(const locks::acquire& c, persistence::state_batch& batch) const;
  locks::reply perform(const locks::release& c, persistence::state_batch& batch) const;
  static locks::reply perform(const locks::renew& c, persistence::state_batch& batch);
  locks::owned_reply perform(const locks::owned_command& c, persistence::state_batch& batch);

  const std::uint64_t locks_max_;
  const recent_requests recent_;
  std::function<void()> passed_on_;
  std::atomic<bool> has_passed_on_{false};  ///< since the last commit
};

}  // namespace troupe::processors
