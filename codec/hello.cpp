#include "codec/hello.hpp"

#include <algorithm>

#include "codec/error_form.hpp"
#include "codec/limits.hpp"
#include "codec/packing.hpp"
#include "codec/tape.hpp"

namespace troupe::codec {
namespace {

// Room for what a later protocol may add, all of it within hello_body_bytes_max.
constexpr std::size_t hello_tokens_max = 64;
constexpr std::uint32_t fields_max = 32;
/// See docs/specification/wire-format.md.
constexpr std::uint32_t short_reply_fields = 6;
constexpr std::uint32_t hello_fields = 10;
constexpr std::uint32_t reply_fields = 10;
constexpr std::uint32_t proof_fields = 3;

/// Of a node that is ahead of us we need to know no more than that it knows what we do.
group_level take_level(cursor& c, const char* field) {
  return static_cast<group_level>(
      std::min(c.number(field, UINT32_MAX), static_cast<std::uint64_t>(newest_group_level)));
}

codec::lineage take_lineage(cursor& c, const char* field) {
  codec::lineage l;
  l.group = raft::group_id{c.number(field)};
  l.number = c.number(field);
  return l;
}

std::string take_challenge(cursor& c, const char* field) {
  const auto challenge = c.binary(field);
  if (!challenge.empty() && challenge.size() != challenge_bytes) {
    c.refuse(field, "must have 0 or " + std::to_string(challenge_bytes) + " bytes");
  }
  return std::string(challenge);
}

proof take_proof(cursor& c) {
  proof taken;
  c.array("proof", proof_fields, fields_max);
  taken.challenge = take_challenge(c, "proof.challenge");
  taken.digests = c.binary("proof.digests");
  taken.level = take_level(c, "proof.level");
  return taken;
}

hello take_hello(cursor& c) {
  hello h;
  const std::uint32_t count = c.array("hello", 6, fields_max);
  h.protocol = static_cast<std::uint32_t>(c.number("hello.protocol", UINT32_MAX));
  h.cluster = c.text("hello.cluster", cluster_bytes_max);
  h.node = raft::node_id{c.number("hello.node")};
  h.target = raft::node_id{c.number("hello.target")};
  h.incarnation = c.number("hello.incarnation");
  h.address = c.text("hello.address", address_bytes_max);
  // Any other protocol's hello stays readable up to here, so that the refusal can name the version
  // instead of a broken field.
  if (h.protocol != protocol_version) return h;
  if (count < hello_fields) {
    c.refuse("hello", std::to_string(count) + " fields, must be " + std::to_string(hello_fields));
  }
  h.birth = c.number("hello.birth");
  h.level = take_level(c, "hello.level");
  h.lineage = take_lineage(c, "hello.lineage");
  // A client has its credentials here, as text.
  if (c.is_next(token_kind::binary)) h.challenge = take_challenge(c, "hello.challenge");
  return h;  // what a later version has added is not looked at
}

hello_reply take_hello_reply(cursor& c) {
  hello_reply h;
  const std::uint32_t count = c.array("hello_reply", short_reply_fields, fields_max);
  h.code = take_code(c, "hello_reply.code");
  h.message = c.text("hello_reply.message", message_bytes_max);
  h.cluster = c.text("hello_reply.cluster", cluster_bytes_max);
  h.node = raft::node_id{c.number("hello_reply.node")};
  h.incarnation = c.number("hello_reply.incarnation");
  h.birth = c.number("hello_reply.birth");
  if (count == short_reply_fields && h.code != error_code::ok) {
    h.protocol = 0;
    return h;
  }
  if (count < reply_fields) {
    c.refuse("hello_reply",
             std::to_string(count) + " fields, must be at least " + std::to_string(reply_fields));
  }
  h.protocol = static_cast<std::uint32_t>(c.number("hello_reply.protocol", UINT32_MAX));
  if (h.protocol < protocol_version) {
    c.refuse("hello_reply.protocol", "must be at least " + std::to_string(protocol_version));
  }
  h.level = take_level(c, "hello_reply.level");
  h.lineage = take_lineage(c, "hello_reply.lineage");
  if (count > reply_fields) h.rescue = c.binary("hello_reply.rescue");
  return h;
}

}  // namespace

std::string encode(const hello& h) {
  std::string out;
  string_sink sink{out};
  string_packer p(sink);
  p.pack_array(hello_fields + (h.challenge ? 1U : 0U));
  p.pack_uint32(h.protocol);
  pack_text(p, cut_text(h.cluster, cluster_bytes_max));
  pack(p, h.node);
  pack(p, h.target);
  p.pack_uint64(h.incarnation);
  pack_text(p, cut_text(h.address, address_bytes_max));
  p.pack_uint64(h.birth);
  p.pack_uint32(static_cast<std::uint32_t>(h.level));
  pack(p, h.lineage.group);
  p.pack_uint64(h.lineage.number);
  if (h.challenge) pack_binary(p, *h.challenge);
  return out;
}

std::string encode(const hello_reply& h) {
  std::string out;
  string_sink sink{out};
  string_packer p(sink);
  const bool is_short = h.protocol < protocol_version;
  p.pack_array(is_short ? short_reply_fields : reply_fields + (h.rescue.empty() ? 0U : 1U));
  p.pack_uint16(static_cast<std::uint16_t>(h.code));
  pack_text(p, cut_text(h.message, message_bytes_max));
  pack_text(p, cut_text(h.cluster, cluster_bytes_max));
  pack(p, h.node);
  p.pack_uint64(h.incarnation);
  p.pack_uint64(h.birth);
  if (is_short) return out;
  p.pack_uint32(h.protocol);
  p.pack_uint32(static_cast<std::uint32_t>(h.level));
  pack(p, h.lineage.group);
  p.pack_uint64(h.lineage.number);
  if (!h.rescue.empty()) pack_binary(p, h.rescue);
  return out;
}

std::string encode(const proof& sent) {
  std::string out;
  string_sink sink{out};
  string_packer p(sink);
  p.pack_array(proof_fields);
  pack_binary(p, sent.challenge);
  pack_binary(p, sent.digests);
  p.pack_uint32(static_cast<std::uint32_t>(sent.level));
  return out;
}

raft::expected<hello, decode_error> decode_hello(std::string_view body) {
  return decode_whole(body, "hello", hello_tokens_max, take_hello);
}

raft::expected<hello_reply, decode_error> decode_hello_reply(std::string_view body) {
  return decode_whole(body, "hello_reply", hello_tokens_max, take_hello_reply);
}

raft::expected<proof, decode_error> decode_proof(std::string_view body) {
  return decode_whole(body, "proof", hello_tokens_max, take_proof);
}

}  // namespace troupe::codec
