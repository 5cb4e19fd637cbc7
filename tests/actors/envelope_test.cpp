// CAF treats an envelope like its own message holder.
#include "actors/envelope.hpp"

#include <catch2/catch.hpp>

#include "actors/messages.hpp"

namespace envelope_test {

using namespace troupe::actors;

TEST_CASE("envelope: it matches the type of its message and no other, and keeps the priority") {
  const envelope<link_down> urgent(caf::message_priority::high, {7, "closed"});
  CHECK(urgent.is_high_priority());
  CHECK(urgent.content().type_token() == caf::make_type_token<link_down>());
  CHECK_FALSE(urgent.content().match_elements<link_up>());
  REQUIRE(urgent.content().match_elements<link_down>());
  CHECK(urgent.content().get_as<link_down>(0).why == "closed");
  CHECK_FALSE(envelope<due>(caf::message_priority::normal, {}).is_high_priority());
}

TEST_CASE("envelope: an unhandled one becomes a printable message that outlives it") {
  const auto kept =
      envelope<link_down>(caf::message_priority::normal, {7, "closed"}).move_content_to_message();
  REQUIRE(kept.match_elements<link_down>());
  CHECK(kept.get_as<link_down>(0).why == "closed");
  CHECK(envelope<link_down>(caf::message_priority::normal, {}).content().stringify() ==
        kept.content().stringify());
}

}  // namespace envelope_test
