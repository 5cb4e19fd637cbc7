// failure_facts: what only a shard's leader knows about a run's effect that has failed. From level
// 5, it is the `value` of that effect_done_command, so it needs no commit of its own.
#pragma once

#include <string>
#include <string_view>

namespace troupe::durable {

struct failure_facts {
  bool may_have_run = false;  ///< before the last attempt
  bool at_most_once = false;
  bool has_not_begun = false;  ///< no leader has attempted it

  /// One byte, which is also a msgpack integer.
  [[nodiscard]] std::string encode() const {
    return {static_cast<char>((may_have_run ? 1 : 0) + (at_most_once ? 2 : 0) +
                              (has_not_begun ? 4 : 0))};
  }
  static failure_facts decode(std::string_view value) {
    const unsigned bits = value.empty() ? 0U : static_cast<unsigned char>(value.front());
    return {(bits & 1U) != 0, (bits & 2U) != 0, (bits & 4U) != 0};
  }
};

}  // namespace troupe::durable
