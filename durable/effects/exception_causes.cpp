#include "durable/effects/exception_causes.hpp"

#include <utility>

namespace troupe::durable {

namespace {

constexpr int exception_causes_max = 16;

/// std::rethrow_if_nested would end the process for a nested_exception without a cause.
std::exception_ptr direct_cause_of(const std::exception& thrown) {
  const auto* const outer = dynamic_cast<const std::nested_exception*>(&thrown);
  return outer == nullptr ? nullptr : outer->nested_ptr();
}

}  // namespace

std::string causes_of(const std::exception& thrown) {
  std::string lines;
  auto next = direct_cause_of(thrown);
  for (int count = 0; next && count < exception_causes_max; ++count) {
    lines += "\ncaused by: ";
    try {
      std::rethrow_exception(std::exchange(next, nullptr));
    } catch (const std::exception& cause) {
      lines += cause.what();
      next = direct_cause_of(cause);
    } catch (...) {
      lines += "an exception that is not a std::exception";
    }
  }
  return lines;
}

}  // namespace troupe::durable
