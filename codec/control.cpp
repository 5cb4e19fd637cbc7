#include "codec/control.hpp"

#include "codec/packing.hpp"
#include "codec/tape.hpp"

namespace troupe::codec {
namespace {

constexpr std::uint32_t control_fields = 3;

void pack_control(string_packer& p, const control& c) {
  p.pack_array(control_fields);
  p.pack_uint8(static_cast<std::uint8_t>(c.kind));
  p.pack_uint64(c.number);
  pack(p, c.term);
}

control take_control(cursor& c) {
  c.array("control", control_fields, control_fields);
  const auto kind = c.number("control.kind", static_cast<std::uint64_t>(control_kind::keep));
  if (c.ok() && kind == 0) c.refuse("control.kind", "must not be 0");
  control found;
  if (c.ok()) found.kind = static_cast<control_kind>(kind);
  const bool is_version = found.kind == control_kind::activate || found.kind == control_kind::pin;
  found.number = c.number("control.number", is_version ? UINT32_MAX : UINT64_MAX);
  found.term = raft::term{c.number("control.term")};
  return found;
}

}  // namespace

std::string encode_control(const control& c) {
  std::string out;
  string_sink sink{out};
  string_packer p(sink);
  pack_control(p, c);
  return out;
}

raft::expected<control, decode_error> decode_control(std::string_view record) {
  return decode_whole(record, "control", 1 + control_fields, take_control);
}

std::string encode_group_control(const group_control& c) {
  std::string out;
  string_sink sink{out};
  string_packer p(sink);
  p.pack_array(2);
  pack(p, c.group);
  pack_control(p, c.wanted);
  return out;
}

raft::expected<group_control, decode_error> decode_group_control(std::string_view record) {
  return decode_whole(record, "group control", 3 + control_fields, [](cursor& c) {
    c.array("group control", 2, 2);
    const raft::group_id group{c.number("group control.group")};
    return group_control{group, take_control(c)};
  });
}

}  // namespace troupe::codec
