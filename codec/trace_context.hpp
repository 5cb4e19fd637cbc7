// trace_context: the header `traceparent` of W3C Trace Context, and how it travels with a forwarded
// write (docs/wire-format.md). Knows nothing of what is recorded.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe::codec {

/// Of a trace that its caller samples. Lower-case hexadecimal digits, so safe to log.
struct trace_context {
  std::string trace_id;  ///< 32 digits
  std::string span_id;   ///< 16 digits
  friend bool operator==(const trace_context&, const trace_context&) = default;
};

/// Nothing when the header is malformed, or its flag `sampled` is not set.
std::optional<trace_context> decode_traceparent(std::string_view header);
std::string encode_traceparent(const trace_context& context);

struct traced_group {
  trace_context parent;
  std::string group;
};

/// What a request has in place of its group's name. A node that does not know this form answers
/// unknown_group, whereas one more field would make it close the connection.
std::string encode_traced_group(const traced_group& traced);
std::optional<traced_group> decode_traced_group(std::string_view name);

}  // namespace troupe::codec
