// The msgpack of controls, which tests/codec/replica_report_test.cpp pins. An operator's decision
// goes to `#control` on the node that acts on it, as a group_control.
//
//   control       = [kind number term]                        kinds 1 to 4
//                 | [kind number term] [handler…] is_forced   from kind 5 on
//   group_control = [group control]
//   halt_reply    = [outcome handler]
//   handler       = ["TYPE/KEY" name]
#include "codec/control.hpp"

#include "codec/fields.hpp"

namespace troupe::codec {

constexpr std::size_t control_handlers_max = 256;
/// Only in a group_control: a skip with `is_forced`, for which the bytes of a skip have no field.
constexpr control_kind forced_skip{11};

void fields(auto& f, is<handler_name> auto& m) {
  constexpr std::size_t bytes_max = 1024;
  f.tuple("handler", 2);
  f("handler.actor", m.actor, as::text{bytes_max});
  f("handler.name", m.handler, as::text{bytes_max});
  const auto is_encoded = [](char c) { return c > ' ' && c <= '~'; };
  f.require(std::ranges::all_of(m.actor + m.handler, is_encoded), "handler: is not encoded");
}

void fields(auto& f, is<halt_reply> auto& m) {
  f.tuple("halt reply", 2);
  f("halt reply.outcome", m.outcome,
    as::at_most{static_cast<std::uint64_t>(halt_outcome::applied_but_faulty)});
  f("halt reply.handler", m.handler);
}

void fields(auto& f, is<control> auto& m, control_kind last = control_kind::reset_time) {
  f.tuple("control", 3);
  f("control.kind", m.kind, as::at_most{static_cast<std::uint64_t>(last)});
  f.require(m.kind >= control_kind::activate, "control.kind: must not be 0");
  const bool is_version = m.kind == control_kind::activate || m.kind == control_kind::pin;
  f("control.number", m.number, as::at_most{is_version ? UINT32_MAX : UINT64_MAX});
  f("control.term", m.term);
  if (m.kind < control_kind::set_aside) return;
  f("control.handlers", m.handlers, as::list{control_handlers_max, "handler"});
  f("control.is_forced", m.is_forced);
}

void fields(auto& f, is<group_control> auto& m) {
  f.tuple("group control", 2);
  f("group control.group", m.group);
  fields(f, m.wanted, forced_skip);
  f.require(m.wanted.kind != forced_skip || m.wanted.is_forced, "control.is_forced: must be true");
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
  auto sent = c;
  if (c.wanted.kind == control_kind::skip && c.wanted.is_forced) sent.wanted.kind = forced_skip;
  field_writer out;
  fields(out, sent);
  return std::move(out).take();
}

raft::expected<group_control, decode_error> decode_group_control(std::string_view record) {
  field_reader in(record);
  auto read = in.read<group_control>();
  if (read.wanted.kind == forced_skip) read.wanted.kind = control_kind::skip;
  return in.finish(std::move(read));
}

std::string encode_halt_reply(const halt_reply& r) {
  field_writer out;
  fields(out, r);
  return std::move(out).take();
}

raft::expected<halt_reply, decode_error> decode_halt_reply(std::string_view record) {
  field_reader in(record);
  return in.finish(in.read<halt_reply>());
}

}  // namespace troupe::codec
