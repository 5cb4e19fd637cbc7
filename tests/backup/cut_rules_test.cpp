// Which groups a backup saves at one moment, and when it doubts their channels.
#include "backup/rules/cut_rules.hpp"

#include <catch2/catch.hpp>

namespace troupe::groups::cut_rules_test {

TEST_CASE("a selection needs a cut only if it can have both ends of a channel", "[channels]") {
  const std::vector<codec::backup_app> apps{{"shop", 2, 1}, {"tenant", 0, 1}};
  CHECK(may_have_peers({}, {}));
  CHECK(may_have_peers({"tenant"}, apps));
  CHECK(may_have_peers({"tenant:a", "mint"}, apps));
  CHECK_FALSE(may_have_peers({"tenant:a"}, apps));
  CHECK_FALSE(may_have_peers({"shop", "mint"}, apps));

  codec::backup_head head;
  head.apps = apps;
  head.groups = {"shop:0", "shop:1", "tenant:0"};
  CHECK(groups_in_cut(head) == std::vector<std::string>{"tenant:0"});
}

TEST_CASE("a tenant that is removed during a cut matters only if a saved group has mail for it",
          "[channels]") {
  constexpr codec::tenant_id removed{7};
  const auto sender = [](std::string name, codec::tenant_id bound, std::uint64_t queued) {
    return actors::saved_channels{
        .group = std::move(name),
        .outgoing = {{.receiver = "t:gone", .bound = bound, .queued = {queued, queued}}}};
  };
  const std::vector saved{sender("t:waits", removed, 1), sender("t:settled", removed, 0),
                          sender("t:earlier", codec::tenant_id{8}, 1)};
  CHECK(doubts_about(saved, {}, {}).empty());
  const auto doubts = doubts_about(saved, {}, {{"t:gone", removed}});
  CHECK(doubts.size() == 1);
  CHECK(doubts.contains("t:waits"));
}

TEST_CASE("a broken channel puts the end in doubt that is behind", "[channels]") {
  using enum actors::broken_channel::fault;
  const std::vector<actors::broken_channel> broken{{"a", "b", never_sent}, {"c", "d", lost}};
  const auto doubts = doubts_about({}, broken, {});
  CHECK(doubts.size() == 2);
  CHECK_THAT(doubts.at("a"), Catch::Contains("b has received"));
  CHECK_THAT(doubts.at("d"), Catch::Contains("c has delivered"));
}

}  // namespace troupe::groups::cut_rules_test
