// trace_link: ties a call, message, timer or effect to the span that caused it
// (docs/how-to/monitor.md#trace-a-request). Independent of what is logged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "codec/trace_context.hpp"

namespace troupe::durable {

/// A link is a W3C `traceparent` and one byte that counts the handlers since the call. An empty or
/// malformed one means that the work is not traced.
inline constexpr std::size_t trace_link_bytes = 56;
/// Or a timer that sets itself again would be traced for ever.
inline constexpr unsigned char trace_depth_max = 32;

/// For a call. Empty unless `traceparent` is valid. It keeps the `sampled` flag.
std::string first_trace_link(std::string_view traceparent);
/// For the work that the handler with this span starts. Empty at trace_depth_max. A link that is
/// not sampled keeps its parent, because no span is logged; without `keeps_unsampled` it ends
/// here. The span 0 keeps the parent too.
std::string next_trace_link(std::string_view link, std::uint64_t span, bool keeps_unsampled);
/// Whether sampled or not.
std::optional<codec::trace_context> parent_in(std::string_view link);
/// Whether the link is valid and its spans are logged.
bool is_sampled(std::string_view link);
/// The W3C header with the link's parent and flag; empty if the link is not valid.
std::string traceparent_in(std::string_view link);
/// 16 digits, as in a span ID.
std::string hex_of_number(std::uint64_t number);

}  // namespace troupe::durable
