// failure_facts: what only a shard's leader knows about a run's effect that has failed. From level
// 5, it is the `value` of that effect_done_command, so it needs no commit of its own.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "durable/encoding/value_codec.hpp"

namespace troupe::durable {

struct failure_facts {
  bool may_have_run = false;  ///< before the last attempt
  bool at_most_once = false;
  bool has_not_begun = false;   ///< no leader has attempted it
  std::size_t cause_bytes = 0;  ///< the end of the error that is from causes_of()
  /// From level 7: its retries have ended at a limit that the program has set.
  bool is_at_retry_limit = false;

  static constexpr std::uint32_t retry_limit_bit = 1U << 31U;

  [[nodiscard]] std::string encode() const {
    return encode_value(std::uint64_t{(may_have_run ? 1U : 0U) + (at_most_once ? 2U : 0U) +
                                      (has_not_begun ? 4U : 0U) + (8 * cause_bytes) +
                                      (is_at_retry_limit ? retry_limit_bit : 0U)});
  }
  static failure_facts decode(std::string_view value) {
    if (value.empty()) return {};
    const auto decoded = decode_value<std::uint32_t>(value);
    const auto bits = decoded ? *decoded : 0U;
    return {(bits & 1U) != 0, (bits & 2U) != 0, (bits & 4U) != 0, (bits & ~retry_limit_bit) / 8,
            (bits & retry_limit_bit) != 0};
  }
};

}  // namespace troupe::durable
