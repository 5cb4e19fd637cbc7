// write_trace: records when one traced write reached each stage on this node, and logs one line
// when it completes (docs/how-to/monitor.md#time-a-write-inside-the-nodes). Thread-safe.
// Independent of the write's content.
//
//   bound    stages_max stages; further ones are only counted
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "codec/trace_context.hpp"

namespace troupe::groups {

class write_trace : public std::enable_shared_from_this<write_trace> {
 public:
  static constexpr std::size_t stages_max = 32;

  /// `what` names the request. Like the stages it is logged verbatim, so never pass client input.
  write_trace(const codec::trace_context& parent, std::string_view what,
              std::chrono::steady_clock::time_point begun);

  /// The parent's trace, with the span of this node.
  [[nodiscard]] const codec::trace_context& context() const { return context_; }

  void reached(std::string_view stage);
  /// Logs the line. Call once.
  void answered(std::string_view outcome);

 private:
  [[nodiscard]] double elapsed_ms() const;

  const codec::trace_context context_;
  const std::chrono::steady_clock::time_point begun_;
  std::mutex guard_;
  std::string line_;
  std::size_t stages_ = 0;
};

}  // namespace troupe::groups
