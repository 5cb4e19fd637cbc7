#include "codec/control.hpp"

#include "codec/fields.hpp"

namespace troupe::codec {

void fields(auto& f, is<control> auto& m) {
  f.tuple("control", 3);
  f("control.kind", m.kind, as::at_most{static_cast<std::uint64_t>(control_kind::keep)});
  f.require(m.kind >= control_kind::activate, "control.kind: must not be 0");
  const bool is_version = m.kind == control_kind::activate || m.kind == control_kind::pin;
  f("control.number", m.number, as::at_most{is_version ? UINT32_MAX : UINT64_MAX});
  f("control.term", m.term);
}

void fields(auto& f, is<group_control> auto& m) {
  f.tuple("group control", 2);
  f("group control.group", m.group);
  f("group control.wanted", m.wanted);
}

std::string encode_control(const control& c) {
  field_writer out;
  fields(out, c);
  return std::move(out).take();
}

raft::expected<control, decode_error> decode_control(std::string_view record) {
  field_reader in(record);
  return in.finish(in.read<control>());
}

std::string encode_group_control(const group_control& c) {
  field_writer out;
  fields(out, c);
  return std::move(out).take();
}

raft::expected<group_control, decode_error> decode_group_control(std::string_view record) {
  field_reader in(record);
  return in.finish(in.read<group_control>());
}

}  // namespace troupe::codec
