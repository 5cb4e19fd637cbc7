// locks: names that one client holds at a time, each for as long as he said.
// nacos-interfaces#locks. Knows nothing of who waits for a lock, and of connections.
//
// Time is what the proposers stamp: it is read when somebody asks, and a lock whose time is over
// counts as free. Bound: locks_max held at a time.
#pragma once

#include "groups/never_blocks.hpp"
#include "groups/processor.hpp"
#include "nacos/state/locks/lock_messages.hpp"
#include "nacos/state/recent_requests.hpp"

namespace troupe::processors {

class lock_table : public processor, public never_blocks {
 public:
  static constexpr std::string_view group_name = "nacos_lock";
  static constexpr std::uint64_t locks_max_default = 100'000;

  explicit lock_table(std::uint64_t locks_max = locks_max_default) : locks_max_(locks_max) {}

  [[nodiscard]] std::string group() const override { return std::string(group_name); }
  troupe::reply apply(const command& entry, persistence::state_batch& batch) override;
  /// There is nothing to ask: what was true of a lock may be over when the answer arrives.
  [[nodiscard]] troupe::reply query(std::string_view request,
                                    const persistence::state_view& view) const override;

 private:
  locks::reply perform(const locks::acquire& c, persistence::state_batch& batch) const;
  locks::reply perform(const locks::release& c, persistence::state_batch& batch) const;

  const std::uint64_t locks_max_;
  const recent_requests recent_;
};

}  // namespace troupe::processors
