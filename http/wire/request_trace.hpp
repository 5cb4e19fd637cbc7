// request_trace: decides whether a request's writes are traced
// (docs/how-to/monitor.md#trace-a-request). It does so at the first write, so reads and rejected
// requests cost nothing. Independent of the stages.
//
// Limit: traces_per_second_max per process. Further writes are not logged.
#pragma once

#include <string>
#include <string_view>

#include "http/wire/exchange.hpp"
#include "http/wire/request_counts.hpp"

namespace troupe::http {

/// The unchecked value of the header. Empty if there is none, or more than one.
std::string_view traceparent_of(const request& r);

/// One thread at a time.
class request_trace {
 public:
  static constexpr unsigned traces_per_second_max = 10;

  /// Returns the same trace on each call. Null if the request is not traced.
  groups::write_trace* of(const request& r, const route_tally& route,
                          route_tally::clock::time_point begun);
  [[nodiscard]] bool has_begun() const { return trace_ != nullptr; }
  /// Ends a started trace and returns the `traceparent` of its span.
  std::string answered(std::string_view outcome);

 private:
  bool is_decided_ = false;
  std::shared_ptr<groups::write_trace> trace_;
};

}  // namespace troupe::http
