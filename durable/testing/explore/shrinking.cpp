#include "durable/testing/explore/shrinking.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace troupe::durable::explorer {
namespace {

class shrinker {
 public:
  shrinker(plan failing, const std::function<bool(const plan&)>& still_fails)
      : best_(std::move(failing)), still_fails_(still_fails) {}

  plan run() && {
    // Other times may make further actions unnecessary, and the reverse.
    for (auto before = size() + 1; size() < before;) {
      before = size();
      for (auto length = std::max<std::ptrdiff_t>(size() / 2, 1); length > 0; length /= 2) {
        delete_runs(length);
      }
      if (size() == before) delete_pairs();
      for (std::ptrdiff_t i = 0; i < size(); ++i) {
        lower(i, &action::delay_ms, 0);
        lower(i, &action::amount, 1);
      }
    }
    return std::move(best_);
  }

 private:
  [[nodiscard]] std::ptrdiff_t size() const { return std::ssize(best_.actions); }

  bool accept(plan candidate) {
    if (!still_fails_(candidate)) return false;
    best_ = std::move(candidate);
    return true;
  }

  /// With `keeps_times`, the later actions do not move.
  static plan without(plan from, std::ptrdiff_t first, std::ptrdiff_t length, bool keeps_times) {
    const auto begin = from.actions.begin() + first;
    const auto end = begin + length;
    for (auto at = begin; keeps_times && end != from.actions.end() && at != end; ++at) {
      end->delay_ms = std::min(end->delay_ms + at->delay_ms, action_number_max);
    }
    from.actions.erase(begin, end);
    return from;
  }

  void delete_runs(std::ptrdiff_t length) {
    for (auto end = size(); end > 0; end -= length) {
      const auto first = std::max<std::ptrdiff_t>(end - length, 0);
      if (accept(without(best_, first, end - first, true)) || length > 1) continue;
      if (end < size() && best_.actions[first].delay_ms > 0) {
        accept(without(best_, first, 1, false));
      }
    }
  }

  /// For actions that undo each other, such as a call that opens and one that closes.
  void delete_pairs() {
    constexpr std::ptrdiff_t actions_max = 16;
    for (std::ptrdiff_t second = 1; second < size() && size() <= actions_max; ++second) {
      for (std::ptrdiff_t first = 0; first < second; ++first) {
        if (accept(without(without(best_, second, 1, true), first, 1, true))) return;
      }
    }
  }

  void lower(std::ptrdiff_t index, std::uint32_t action::*number, std::uint32_t lowest) {
    const auto try_value = [&](std::uint32_t value) {
      if (value < lowest || value >= best_.actions[index].*number) return false;
      auto candidate = best_;
      candidate.actions[index].*number = value;
      return accept(std::move(candidate));
    };
    if (try_value(lowest)) return;
    while (try_value(best_.actions[index].*number / 4)) {
    }
  }

  plan best_;
  const std::function<bool(const plan&)>& still_fails_;
};

}  // namespace

plan shrink(plan failing, const std::function<bool(const plan&)>& still_fails) {
  return shrinker(std::move(failing), still_fails).run();
}

}  // namespace troupe::durable::explorer
