#include "codec/trace_context.hpp"

namespace troupe::codec {
namespace {

constexpr std::string_view traceparent_shape =
    "xx-xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx-xxxxxxxxxxxxxxxx-xx";
constexpr std::string_view traceparent_digits = "0123456789abcdef";

bool begins_as_traceparent(std::string_view text) {
  if (text.size() < traceparent_shape.size()) return false;
  for (std::size_t i = 0; i < traceparent_shape.size(); ++i) {
    const bool is_digit = traceparent_digits.find(text[i]) != std::string_view::npos;
    if (traceparent_shape[i] == '-' ? text[i] != '-' : !is_digit) return false;
  }
  return true;
}

}  // namespace

std::optional<trace_context> decode_traceparent(std::string_view header) {
  if (!begins_as_traceparent(header) || header.starts_with("ff")) return std::nullopt;
  // Later versions may add fields.
  const auto more = header.substr(traceparent_shape.size());
  if (!more.empty() && (header.starts_with("00") || more.front() != '-')) return std::nullopt;
  const bool is_sampled = traceparent_digits.find(header[traceparent_shape.size() - 1]) % 2 == 1;
  const auto trace_id = header.substr(3, 32);
  const auto span_id = header.substr(36, 16);
  const auto is_zero = [](std::string_view id) {
    return id.find_first_not_of('0') == std::string_view::npos;
  };
  if (!is_sampled || is_zero(trace_id) || is_zero(span_id)) return std::nullopt;
  return trace_context{std::string(trace_id), std::string(span_id)};
}

std::string encode_traceparent(const trace_context& context) {
  return "00-" + context.trace_id + '-' + context.span_id + "-01";
}

}  // namespace troupe::codec
