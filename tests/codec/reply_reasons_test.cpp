// The reasons of errors from nodes of 0.6.0, and of rejections that a session repeats.
#include "codec/reply_reasons.hpp"

#include <catch2/catch.hpp>

#include "codec/session_codec.hpp"
#include "codec/session_errors.hpp"

namespace reply_reasons_test {

using namespace troupe;
using codec::reason_in_message;

TEST_CASE("a message of 0.6.0 gives the reason that a session acts on") {
  CHECK(reason_in_message(error_code::refused, "authorization failed!") ==
        error_reason::access_denied);
  CHECK(reason_in_message(error_code::outcome_unknown, codec::applied_without_reply) ==
        error_reason::reply_lost);
  CHECK(reason_in_message(error_code::overloaded, codec::session_out_of_order) ==
        error_reason::out_of_order);
  CHECK(reason_in_message(error_code::session_expired, codec::unknown_session_message(7)) ==
        error_reason::unknown_session);
}

TEST_CASE("a message of 0.6.0 gives no reason with another code or ending") {
  CHECK(reason_in_message(error_code::refused, codec::session_out_of_order) ==
        error_reason::unspecified);
  CHECK(reason_in_message(error_code::session_expired, "session 7 has ended") ==
        error_reason::unspecified);
}

TEST_CASE("the words of a built-in group give no reason in a user's own rejection") {
  const error why{error_code::refused, "service x not found!", {}};
  CHECK(reason_in_message(why.code, why.message) == error_reason::unspecified);
  CHECK(reason_in_message(error_code::refused, "kv: no such key") == error_reason::unspecified);
  CHECK(codec::reason_of_built_in(why) == error_reason::not_found);
  CHECK(codec::reason_of_built_in({why.code, why.message, {}, error_reason::conflict}) ==
        error_reason::conflict);
}

TEST_CASE("a processor's rejection in a session cannot pass for a node's denial of access") {
  const auto [reason, text] = GENERATE(table<error_reason, std::string>(
      {{error_reason::access_denied, "no"}, {error_reason::unspecified, "authorization failed"}}));
  const auto sent = codec::stored_rejection_message(error_code::refused, reason, text);
  const auto received = codec::stored_rejection_in({error_code::refused, sent, {}, reason});
  REQUIRE(received);
  CHECK(received->message == text);
  CHECK(received->reason == reason);
}

}  // namespace reply_reasons_test
