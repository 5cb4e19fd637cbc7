#include "codec/request_codec.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "codec/error_form.hpp"
#include "codec/group_name.hpp"
#include "codec/limits.hpp"
#include "codec/packing.hpp"
#include "codec/reply_reasons.hpp"
#include "codec/tape.hpp"

namespace troupe::codec {
namespace {

constexpr std::size_t request_tokens_max = 9;

constexpr char wait_mark = '>';
constexpr char part_mark = '#';
constexpr std::string_view barrier_name = "#barrier";
constexpr std::string_view control_name = "#control";
constexpr std::string_view trace_mark = "#trace ";
constexpr std::string_view channels_mark = "#channels ";

bool is_query(request_kind kind) {
  return kind == request_kind::query || kind == request_kind::query_local;
}

/// A suffix that is not a number in its shortest form stays, as part of a name that no group has.
void take_wait(request& r) {
  const auto mark = r.group.find(wait_mark);
  if (!is_query(r.kind) || mark == std::string::npos) return;
  const auto digits = std::string_view(r.group).substr(mark + 1);
  std::uint64_t index = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), index);
  if (digits != std::to_string(index)) return;
  r.after = raft::log_index{index};
  r.group.resize(mark);
}

void take_trace(request& r) {
  if (!is_command(r) || !r.group.starts_with(trace_mark)) return;
  const auto blank = r.group.find(' ', trace_mark.size());
  if (blank == std::string::npos) return;
  r.trace =
      decode_traceparent(std::string_view(r.group).substr(0, blank).substr(trace_mark.size()));
  if (r.trace) r.group.erase(0, blank + 1);
}

void take_channels_mark(request& r) {
  r.is_for_channels =
      (r.kind == request_kind::propose || is_query(r.kind)) && r.group.starts_with(channels_mark);
  if (r.is_for_channels) r.group.erase(0, channels_mark.size());
}

void take_service(request& r) {
  if (r.kind != request_kind::query_local || !r.group.starts_with(part_mark)) return;
  r.kind = request_kind::service;
  auto name = std::exchange(r.group, {});
  if (name == barrier_name) {
    r.service = service_kind::barrier;
    r.group = std::exchange(r.data, {}).view();
  } else if (name == control_name) {
    r.service = service_kind::control;
  } else {
    r.service = service_kind::part;
    r.part = std::move(name);
  }
}

void take_group_id(request& r) {
  const auto [name, id] = split_exact_name(r.group);
  r.group_id = id;
  r.group.resize(name.size());
}

/// The reverse of the five functions above. A trace that does not fit is left out.
std::string spelled_group(const request& r) {
  if (r.service == service_kind::part) return r.part;
  if (r.service == service_kind::barrier) return std::string(barrier_name);
  if (r.service == service_kind::control) return std::string(control_name);
  auto name = exact_name_of(r);
  if (r.is_for_channels) return std::string(channels_mark) + name;
  if (r.after) {
    const auto suffix = wait_mark + to_string(*r.after);
    return std::string(cut_text(name, request_group_bytes_max - suffix.size())) + suffix;
  }
  if (!r.trace) return name;
  const auto traced = std::string(trace_mark) + encode_traceparent(*r.trace) + ' ' + name;
  return traced.size() <= request_group_bytes_max ? traced : name;
}

/// Finds the first exact name in quotes.
void take_quoted_group(request_reply& r) {
  const std::string_view text = r.message;
  for (auto at = text.find('@'); at != std::string_view::npos; at = text.find('@', at + 1)) {
    const auto open = text.rfind('\'', at);
    const auto close = text.find('\'', at);
    if (open == std::string_view::npos || close == std::string_view::npos) continue;
    const auto [name, id] = split_exact_name(text.substr(open + 1, close - open - 1));
    if (id.is_none()) continue;
    r.group = name;
    r.group_id = id;
    return;
  }
}

request take_request(cursor& c, const std::shared_ptr<const void>& owner) {
  request r;
  const auto fields = c.array("request", 7, 8);
  r.id = c.number("request.id");
  r.kind = static_cast<request_kind>(
      c.number("request.kind", static_cast<std::uint64_t>(request_kind::propose_session)));
  r.group = c.text("request.group", request_group_bytes_max);
  r.timeout_ms = static_cast<std::uint32_t>(c.number("request.timeout_ms", UINT32_MAX));
  r.forwarded = c.boolean("request.forwarded");
  if (!c.nil()) {
    r.expected_term = raft::term{c.number("request.expected_term")};
  }
  r.data = part_of(owner, c.binary("request.data"));
  if (fields == 8) r.caller = c.text("request.caller", request_caller_bytes_max);
  if (c.ok() && r.kind == request_kind{}) {
    c.refuse("request.kind", "must not be 0");
  }
  take_channels_mark(r);
  take_service(r);
  take_trace(r);
  take_wait(r);
  take_group_id(r);
  if (c.ok() && r.timeout_ms == 0) {
    c.refuse("request.timeout_ms", "must not be 0");
  }
  return r;
}

request_reply take_reply(cursor& c, const std::shared_ptr<const void>& owner) {
  request_reply r;
  c.array("reply", 7, 7);
  r.id = c.number("reply.id");
  r.code = take_code(c, "reply.code");
  r.message = c.text("reply.message", message_bytes_max);
  r.leader = c.text("reply.leader", address_bytes_max);
  r.index = raft::log_index{c.number("reply.index")};
  r.term = raft::term{c.number("reply.term")};
  r.data = part_of(owner, c.binary("reply.data"));
  if (r.code == error_code::ok) return r;
  if (r.data.empty()) r.reason = reason_in_message(r.code, r.message);
  if (r.data.size() == 1) {
    r.reason = static_cast<error_reason>(std::exchange(r.data, {}).view().front());
  }
  if (is_retriable(r.code)) take_quoted_group(r);
  return r;
}

template <class Element, class Take>
raft::expected<std::vector<Element>, decode_error> decode_all(const raft::bytes& body,
                                                              const char* what, Take take) {
  std::vector<Element> decoded;
  const auto owner = std::make_shared<const raft::bytes>(body);
  const auto refused = [&](const std::string& why) {
    return raft::unexpected(
        decode_error{std::string(what) + " " + std::to_string(decoded.size()) + ": " + why});
  };
  tape fields;
  for (std::size_t offset = 0; offset < body.size();) {
    if (decoded.size() == frame_requests_max) {
      return refused("at most " + std::to_string(frame_requests_max) + " in a frame");
    }
    if (auto parsed = fields.parse(body.view(), offset, request_tokens_max); !parsed) {
      return refused(parsed.error().what);
    }
    cursor c(fields);
    Element e = take(c, owner);
    if (!c.ok()) {
      return refused(c.error().what);
    }
    decoded.push_back(std::move(e));
  }
  return decoded;
}

}  // namespace

bool is_for_nodes(const request& r) {
  return r.kind == request_kind::service || r.trace || r.is_for_channels || !r.caller.empty() ||
         r.group.starts_with(part_mark);
}

void address_to(request& r, std::string_view group) {
  r.group = group;
  take_group_id(r);
}

std::string exact_name_of(const request& r) {
  return r.group_id.is_none() ? r.group : exact_group_name(r.group, r.group_id);
}

void append_request(const request& r, std::string& out) {
  string_sink sink{out};
  string_packer p(sink);
  p.pack_array(r.caller.empty() ? 7 : 8);
  p.pack_uint64(r.id);
  const auto kind = r.service == service_kind::none ? r.kind : request_kind::query_local;
  p.pack_uint8(static_cast<std::uint8_t>(kind));
  pack_text(p, cut_text(spelled_group(r), request_group_bytes_max));
  // A caller whose time ran out on the way is answered, not disconnected.
  p.pack_uint32(std::max<std::uint32_t>(r.timeout_ms, 1));
  pack(p, r.forwarded);
  if (r.expected_term) {
    pack(p, *r.expected_term);
  } else {
    p.pack_nil();
  }
  if (r.service == service_kind::barrier) return pack_binary(p, exact_name_of(r));
  pack_binary(p, r.data.view());
  if (!r.caller.empty()) pack_text(p, r.caller);
}

void append_reply(const request_reply& r, std::string& out) {
  string_sink sink{out};
  string_packer p(sink);
  p.pack_array(7);
  p.pack_uint64(r.id);
  p.pack_uint16(static_cast<std::uint16_t>(r.code));
  pack_text(p, cut_text(r.message, message_bytes_max));
  pack_text(p, cut_text(r.leader, address_bytes_max));
  pack(p, r.index);
  pack(p, r.term);
  const auto reason = static_cast<char>(r.reason);
  const bool has_reason = r.code != error_code::ok && r.data.empty();
  pack_binary(p, has_reason ? std::string_view(&reason, 1) : r.data.view());
}

raft::expected<std::vector<request>, decode_error> decode_requests(const raft::bytes& body) {
  return decode_all<request>(body, "request", take_request);
}

raft::expected<std::vector<request_reply>, decode_error> decode_replies(const raft::bytes& body) {
  return decode_all<request_reply>(body, "reply", take_reply);
}

std::string encode_members(const std::vector<member_address>& members) {
  std::string out;
  string_sink sink{out};
  string_packer p(sink);
  p.pack_array(static_cast<std::uint32_t>(members.size()));
  for (const member_address& m : members) {
    p.pack_array(2);
    pack(p, m.id);
    pack_text(p, cut_text(m.address, address_bytes_max));
  }
  return out;
}

}  // namespace troupe::codec
