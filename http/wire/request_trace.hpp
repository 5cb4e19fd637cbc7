// request_trace: whether the writes of a request are traced (docs/tracing.md). Decided at its first
// write, so that reads and refused requests cost nothing. Knows nothing of the stages.
//
//   bound    a process begins traces_per_second_max; further writes are carried out untraced
#pragma once

#include <string>
#include <string_view>

#include "http/wire/exchange.hpp"
#include "http/wire/request_counts.hpp"

namespace troupe::http {

/// One thread at a time.
class request_trace {
 public:
  static constexpr unsigned traces_per_second_max = 10;

  /// The same at each call. Null: not traced.
  groups::write_trace* of(const request& r, const route_tally& route,
                          route_tally::clock::time_point begun);
  [[nodiscard]] bool has_begun() const { return trace_ != nullptr; }
  /// Ends a trace that has begun, and returns the `traceparent` of its span.
  std::string answered(std::string_view outcome);

 private:
  bool is_decided_ = false;
  std::shared_ptr<groups::write_trace> trace_;
};

}  // namespace troupe::http
