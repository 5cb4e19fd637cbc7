// any_duration: a parameter that accepts what std::chrono::milliseconds does, without overflowing
// for a value such as hours::max(). Independent of what the duration is for.
#pragma once

#include <chrono>
#include <cstdint>
#include <ratio>
#include <type_traits>

namespace troupe::durable {

template <class T>
concept whole_milliseconds = std::is_convertible_v<T, std::chrono::milliseconds>;

struct any_duration {
  any_duration() = default;
  template <class Rep, class Period>
  requires whole_milliseconds<std::chrono::duration<Rep, Period>> any_duration(
      std::chrono::duration<Rep, Period> given) {
    std::int64_t count = 0;
    const bool overflows =
        __builtin_mul_overflow(given.count(), std::ratio_divide<Period, std::milli>::num, &count);
    wrapped = std::chrono::milliseconds(count);
    const auto limit =
        given < given.zero() ? std::chrono::milliseconds::min() : std::chrono::milliseconds::max();
    clamped = overflows ? limit : wrapped;
  }
  template <whole_milliseconds Other>
  any_duration(const Other& given) : clamped(given), wrapped(clamped) {}

  std::chrono::milliseconds clamped{};
  /// What the implicit conversion gives, and a timer uses below feature level 3.
  std::chrono::milliseconds wrapped{};
};

}  // namespace troupe::durable
