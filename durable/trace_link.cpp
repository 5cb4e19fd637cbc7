#include "durable/trace_link.hpp"

#include <fmt/format.h>

namespace troupe::durable {
namespace {

/// The last digit of the flags, whose lowest bit is `sampled`.
constexpr std::size_t sampled_digit = trace_link_bytes - 2;

std::optional<codec::trace_context> decode_with_any_flags(std::string_view traceparent) {
  std::string sampled(traceparent);
  if (sampled.find_first_of("02468ace", sampled_digit) == sampled_digit) {
    sampled[sampled_digit] = '1';
  }
  return codec::decode_traceparent(sampled);
}

std::string encode_with_flag(const codec::trace_context& parent, bool is_logged) {
  auto traceparent = codec::encode_traceparent(parent);
  if (!is_logged) traceparent[sampled_digit] = '0';
  return traceparent;
}

}  // namespace

std::string first_trace_link(std::string_view traceparent) {
  const auto parent = decode_with_any_flags(traceparent);
  if (!parent) return {};
  return encode_with_flag(*parent, codec::decode_traceparent(traceparent).has_value()) + '\0';
}

std::string next_trace_link(std::string_view link, std::uint64_t span, bool keeps_unsampled) {
  auto parent = parent_in(link);
  if (!parent) return {};
  const bool is_logged = is_sampled(link);
  const auto depth = static_cast<unsigned char>(link.back()) + 1;
  if (depth >= trace_depth_max || (!is_logged && !keeps_unsampled)) return {};
  if (is_logged && span != 0) parent->span_id = hex_of_number(span);
  return encode_with_flag(*parent, is_logged) + static_cast<char>(depth);
}

std::optional<codec::trace_context> parent_in(std::string_view link) {
  if (link.size() != trace_link_bytes) return std::nullopt;
  return decode_with_any_flags(link.substr(0, trace_link_bytes - 1));
}

bool is_sampled(std::string_view link) {
  return link.size() == trace_link_bytes &&
         codec::decode_traceparent(link.substr(0, trace_link_bytes - 1)).has_value();
}

std::string traceparent_in(std::string_view link) {
  const auto parent = parent_in(link);
  return parent ? encode_with_flag(*parent, is_sampled(link)) : std::string();
}

std::string hex_of_number(std::uint64_t number) {
  return fmt::format("{:016x}", number);
}

}  // namespace troupe::durable
