#include "groups/requests/write_trace.hpp"

#include <random>

#include "actors/logging.hpp"

namespace troupe::groups {
namespace {

std::string draw_span_id() {
  std::random_device source;
  return fmt::format("{:016x}", std::uniform_int_distribution<std::uint64_t>(1)(source));
}

}  // namespace

write_trace::write_trace(const codec::trace_context& parent, std::string_view what,
                         std::chrono::steady_clock::time_point begun)
    : context_{parent.trace_id, draw_span_id()},
      begun_(begun),
      line_(fmt::format("span {} parent {} {}:", context_.span_id, parent.span_id, what)) {}

void write_trace::reached(std::string_view stage) {
  const std::lock_guard lock(guard_);
  if (++stages_ <= stages_max) line_ += fmt::format(" {:.3f} ms {};", elapsed_ms(), stage);
}

void write_trace::answered(std::string_view outcome) {
  const std::lock_guard lock(guard_);
  if (stages_ > stages_max) line_ += fmt::format(" {} more stages;", stages_ - stages_max);
  actors::log_info("trace {} {} {:.3f} ms answered {}", context_.trace_id, line_, elapsed_ms(),
                   outcome);
}

double write_trace::elapsed_ms() const {
  const auto elapsed = std::chrono::steady_clock::now() - begun_;
  return std::chrono::duration<double, std::milli>(elapsed).count();
}

}  // namespace troupe::groups
