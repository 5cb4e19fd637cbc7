// trace_context: the W3C Trace Context header `traceparent`. Independent of what is recorded.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe::codec {

/// Identifies a sampled trace. Only lower-case hexadecimal digits, so safe to log.
struct trace_context {
  std::string trace_id;  ///< 32 digits
  std::string span_id;   ///< 16 digits
  friend bool operator==(const trace_context&, const trace_context&) = default;
};

/// Empty if the header is malformed or its `sampled` flag is not set.
std::optional<trace_context> decode_traceparent(std::string_view header);
std::string encode_traceparent(const trace_context& context);

}  // namespace troupe::codec
