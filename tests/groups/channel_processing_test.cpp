// A processor's messages in a user's unit test.
#include <catch2/catch.hpp>

#include "troupe/test_replica.hpp"

namespace channel_processing_test {

using namespace troupe;

namespace {

/// Sends each client's command to "bank", and replies with what it knows about the command.
class relay final : public processor {
 public:
  reply apply(const command& entry, state_batch& batch) override {
    if (entry.sender.empty()) batch.send("bank", entry.data.view());
    if (entry.data.view() == "no") return reply::refused("no");
    return reply::ok(std::string(entry.caller) + "/" + std::string(entry.sender) + "/" +
                     std::string(entry.is_returned ? name_of(entry.return_code) : ""));
  }
  [[nodiscard]] reply query(std::string_view, const state_view&) const override { return {}; }
};

}  // namespace

TEST_CASE("a test replica shows what was sent, and takes messages and returns", "[channels]") {
  relay tested;
  test_replica replica(tested);
  CHECK(replica.apply("one").data == "//");
  CHECK_FALSE(replica.apply("no").success);
  CHECK(replica.apply_as("ann", "two").data == "ann//");
  const auto sent = replica.take_sent();
  REQUIRE(sent == std::vector<sent_message>{{"bank", "one"}, {"bank", "two"}});
  CHECK(replica.take_sent().empty());

  CHECK(replica.receive("shop", "hello").data == "/shop/");
  CHECK(replica.return_message(sent[0], {error_code::unknown_group, "gone", {}}).data ==
        "/bank/unknown_group");
  replica.apply("three");
  CHECK(replica.take_sent() == std::vector<sent_message>{{"bank", "three"}});
}

}  // namespace channel_processing_test
