// The msgpack of `#hash`, which tests/codec/state_hash_test.cpp pins. A replica hashes its state at
// each `compare` entry, and when a request names its last applied index. The response never waits
// for the hash, so the requester polls.
//
//   request  = [group index]
//   response = [progress term hash copied_at]
#include "codec/state_hash.hpp"

#include "codec/fields.hpp"

namespace troupe::codec {

void fields(auto& f, is<hash_request> auto& m) {
  f.tuple("hash request", 2);
  f("hash request.group", m.group);
  f("hash request.index", m.index);
}

void fields(auto& f, is<hash_reply> auto& m) {
  f.tuple("hash reply", 4);
  f("hash reply.progress", m.progress,
    as::at_most{static_cast<std::uint64_t>(hash_progress::done)});
  f("hash reply.term", m.term);
  f("hash reply.hash", m.hash);
  f("hash reply.copied_at", m.copied_at);
}

std::string encode_hash_request(const hash_request& request) {
  field_writer out;
  fields(out, request);
  return std::move(out).take();
}

raft::expected<hash_request, decode_error> decode_hash_request(std::string_view record) {
  field_reader in(record);
  return in.finish(in.read<hash_request>());
}

std::string encode_hash_reply(const hash_reply& reply) {
  field_writer out;
  fields(out, reply);
  return std::move(out).take();
}

raft::expected<hash_reply, decode_error> decode_hash_reply(std::string_view record) {
  field_reader in(record);
  return in.finish(in.read<hash_reply>());
}

}  // namespace troupe::codec
