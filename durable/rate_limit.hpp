// rate_limit: the key of a limit that is a rate, such as "/60000ms/mail/acme". Independent of how
// permits are kept. Needs level 5.
//
// The period is part of the key, so journals, messages and stored schemas are the same for both
// kinds of limit. No other limit's key starts with a slash, because its name is not empty.
#pragma once

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::durable {

inline constexpr std::uint64_t rate_period_ms_max = std::uint64_t{31} * 24 * 3'600'000;
/// Of a rate's name and key together, so that the longest period fits into an actor's key.
inline constexpr std::size_t rate_name_bytes_max = 240;

/// A period of 0 is no rate.
inline std::string key_of_limit(std::string_view name, std::string_view key,
                                std::uint64_t period_ms) {
  auto whole = period_ms == 0 ? std::string() : '/' + std::to_string(period_ms) + "ms/";
  whole.append(name).append(key.empty() ? "" : "/").append(key);
  return whole;
}

/// 0 unless the limit is a rate.
inline std::uint32_t rate_period_ms(std::string_view limit) {
  std::uint32_t period_ms = 0;
  if (limit.starts_with('/')) {
    std::from_chars(std::to_address(limit.begin()) + 1, std::to_address(limit.end()), period_ms);
  }
  return period_ms;
}

}  // namespace troupe::durable
