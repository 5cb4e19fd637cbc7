#include "durable/trace_link.hpp"

namespace troupe::durable {

std::string first_trace_link(std::string_view traceparent) {
  const auto parent = codec::decode_traceparent(traceparent);
  return parent ? codec::encode_traceparent(*parent) + '\0' : std::string();
}

std::string next_trace_link(std::string_view link, std::uint64_t span) {
  const auto parent = parent_in(link);
  if (!parent) return {};
  const auto depth = static_cast<unsigned char>(link.back()) + 1;
  if (depth >= trace_depth_max) return {};
  return codec::encode_traceparent({parent->trace_id, hex_of_number(span)}) +
         static_cast<char>(depth);
}

std::optional<codec::trace_context> parent_in(std::string_view link) {
  if (link.size() != trace_link_bytes) return std::nullopt;
  return codec::decode_traceparent(link.substr(0, trace_link_bytes - 1));
}

std::string hex_of_number(std::uint64_t number) {
  std::string text;
  for (int shift = 60; shift >= 0; shift -= 4) text += "0123456789abcdef"[(number >> shift) & 0xfU];
  return text;
}

}  // namespace troupe::durable
