// permit_uses: the attempts that count against a rate, as a queue of the times at which they stop
// counting. Independent of who has made them. Needs level 5.
//
//   bound   one row for each attempt that has begun within the rate's period
#pragma once

#include <cstdint>

#include "durable/app_definition.hpp"

namespace troupe::durable {

/// Caches a row of the limit's actor, so use one object at a time.
class permit_uses {
 public:
  explicit permit_uses(context_backend& limit);

  [[nodiscard]] bool empty() const { return first_ == next_; }
  // These two need a use.
  [[nodiscard]] std::int64_t first_end_ms() const { return end_ms(first_); }
  [[nodiscard]] std::int64_t last_end_ms() const { return end_ms(next_ - 1); }

  void add(std::int64_t until_ms);
  /// Removes a bounded number of the uses that have ended, and returns that number.
  std::uint32_t remove_ended();

 private:
  [[nodiscard]] std::int64_t end_ms(std::uint64_t number) const;
  void store_range();

  context_backend& limit_;
  std::uint64_t first_ = 0;
  std::uint64_t next_ = 0;
};

}  // namespace troupe::durable
