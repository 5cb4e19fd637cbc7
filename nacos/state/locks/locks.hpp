// locks: named locks that one client at a time holds for a duration of its choice. Independent of
// waiting clients and connections. nacos/behaviour#locks.
//
// Time comes from the proposers' stamps, and expiry is checked when a command is applied: an
// expired lock counts as free. Limit: locks_max held at a time.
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
  /// Rejects all queries: a lock may expire before the reply arrives.
  [[nodiscard]] troupe::reply query(std::string_view request,
                                    const persistence::state_view& view) const override;

 private:
  locks::reply perform(const locks::acquire& c, persistence::state_batch& batch) const;
  locks::reply perform(const locks::release& c, persistence::state_batch& batch) const;

  const std::uint64_t locks_max_;
  const recent_requests recent_;
};

}  // namespace troupe::processors
