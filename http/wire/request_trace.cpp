#include "http/wire/request_trace.hpp"

#include <mutex>
#include <utility>

#include "groups/requests/write_trace.hpp"

namespace troupe::http {

namespace {

/// Counted per process, because the process has one log.
bool may_begin_trace(route_tally::clock::time_point now) {
  static std::mutex counting;
  static route_tally::clock::time_point second_ends;
  static unsigned asked = 0;
  const std::lock_guard lock(counting);
  if (now >= second_ends) {
    second_ends = now + std::chrono::seconds{1};
    asked = 0;
  }
  return ++asked <= request_trace::traces_per_second_max;
}

}  // namespace

std::string_view traceparent_of(const request& r) {
  std::optional<std::string_view> found;
  for (const auto& [name, value] : r.headers) {
    if (!equal_ignoring_case(name, "traceparent")) continue;
    if (found) return {};
    found = value;
  }
  return trimmed(found.value_or(""));
}

groups::write_trace* request_trace::of(const request& r, const route_tally& route,
                                       route_tally::clock::time_point begun) {
  if (std::exchange(is_decided_, true)) return trace_.get();
  const auto parent = codec::decode_traceparent(traceparent_of(r));
  if (parent && may_begin_trace(route_tally::clock::now())) {
    trace_ = std::make_shared<groups::write_trace>(*parent, route.route, begun);
  }
  return trace_.get();
}

std::string request_trace::answered(std::string_view outcome) {
  trace_->answered(outcome);
  return codec::encode_traceparent(trace_->context());
}

}  // namespace troupe::http
