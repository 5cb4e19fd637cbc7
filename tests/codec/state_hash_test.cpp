// The bytes of #hash.
#include "codec/state_hash.hpp"

#include <catch2/catch.hpp>

namespace troupe::codec::state_hash_test {

TEST_CASE("hash requests and replies have fixed bytes, and an unknown progress is rejected") {
  const hash_request asked{raft::group_id{7}, raft::log_index{9}};
  CHECK(encode_hash_request(asked) == "\x92\x07\x09");
  CHECK(*decode_hash_request("\x92\x07\x09") == asked);
  const hash_reply held{hash_progress::done, raft::term{2}, 3, raft::log_index{4}};
  CHECK(encode_hash_reply(held) == "\x94\x05\x02\x03\x04");
  CHECK(*decode_hash_reply("\x94\x05\x02\x03\x04") == held);
  CHECK_FALSE(decode_hash_reply("\x94\x06\x02\x03\x04"));
}

}  // namespace troupe::codec::state_hash_test
