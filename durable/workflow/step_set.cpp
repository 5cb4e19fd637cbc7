#include "durable/workflow/step_set.hpp"

#include <algorithm>
#include <iterator>

#include "codec/fields.hpp"

namespace troupe::durable {

bool step_set::contains(step_number number) const {
  const auto at = std::ranges::lower_bound(ranges_, number, {}, &range::second);
  return at != ranges_.end() && at->first <= number;
}

std::vector<step_number> step_set::first(std::size_t count_max, step_number from) const {
  std::vector<step_number> numbers;
  for (const auto& [low, high] : ranges_) {
    for (auto number = std::max(low, from); number <= high; ++number) {
      if (numbers.size() == count_max) return numbers;
      numbers.push_back(number);
    }
  }
  return numbers;
}

void step_set::insert(step_number number) {
  const auto at = std::ranges::lower_bound(ranges_, number - 1, {}, &range::second);
  if (at == ranges_.end() || at->first > number + 1) {
    ranges_.insert(at, {number, number});
    return;
  }
  *at = {std::min(at->first, number), std::max(at->second, number)};
  if (const auto next = std::next(at); next != ranges_.end() && next->first == at->second + 1) {
    at->second = next->second;
    ranges_.erase(next);
  }
}

bool step_set::erase(step_number number) {
  auto at = std::ranges::lower_bound(ranges_, number, {}, &range::second);
  if (at == ranges_.end() || at->first > number) return false;
  const auto [low, high] = *at;
  at = ranges_.erase(at);
  if (number < high) at = ranges_.insert(at, {number + 1, high});
  if (low < number) ranges_.insert(at, {low, number - 1});
  return true;
}

// Each range is stored as its distance from the previous one, and its length less one.

void fields(codec::field_writer& out, const step_set& set) {
  out.array(2 * set.ranges_.size());
  step_number last = 0;
  for (const auto& [low, high] : set.ranges_) {
    out.integer(low - last);
    out.integer(high - low);
    last = high;
  }
}

void fields(codec::field_reader& in, step_set& set) {
  constexpr std::uint64_t number_max = 1U << 20U;
  step_number last = 0;
  for (auto left = in.array("steps", number_max) / 2; left > 0 && in.ok(); --left) {
    const auto low = last + static_cast<step_number>(in.integer("steps", number_max - last));
    last = low + static_cast<step_number>(in.integer("steps", number_max - low));
    set.ranges_.emplace_back(low, last);
  }
}

}  // namespace troupe::durable
