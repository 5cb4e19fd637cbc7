// Gray releases of configurations, and publications without a type. nacos/behaviour#releases.
#include "tests/nacos/state/configuration_fixture.hpp"
#include "tests/processors/applied_group.hpp"

namespace configuration_releases_test {

using namespace troupe;
using namespace troupe::test;

namespace {

constexpr cfg::item_key app{"", "g", "app"};
constexpr cfg::audience beta{cfg::audience_kind::beta, "10.0.0.1, 10.0.0.2"};
constexpr cfg::audience blue{cfg::audience_kind::tag, "blue"};

cfg::release released(std::string_view content, const cfg::audience& to = {}) {
  return {publication(app, content), to};
}

cfg::release_remove withdrawal(const cfg::audience& of) {
  return {app, of, {"10.0.0.2", "bob"}, {1'000, next_request(), raft::node_id{1}}};
}

/// Returns "type content" of the release for this audience, or an empty string.
std::string release_of(const configuration_group& g, const cfg::audience& to) {
  const auto r = g.ask(cfg::encode(cfg::get_release{app, cfg::name_of(to)}));
  REQUIRE(r.success);
  const auto found = cfg::decode_release_reply(r.data);
  REQUIRE(found);
  if (!found->release) return {};
  return std::string(found->release->item.type) + ' ' + std::string(found->content);
}

std::string type_of(const configuration_group& g) {
  const auto r = g.ask(cfg::encode(cfg::get{app}));
  return std::string(cfg::decode_get_reply(r.data)->item->type);
}

}  // namespace

TEST_CASE("a beta release targets addresses, a tag release clients that send the tag",
          "[configuration]") {
  CHECK(cfg::reaches(beta, {"10.0.0.1", {}}));
  CHECK(cfg::reaches(beta, {"10.0.0.2", "red"}));
  CHECK_FALSE(cfg::reaches(beta, {"10.0.0.11", {}}));
  CHECK_FALSE(cfg::reaches(beta, {"10.0.0", {}}));
  CHECK_FALSE(cfg::reaches(beta, {{}, {}}));
  CHECK(cfg::reaches(blue, {"10.0.0.9", "blue"}));
  CHECK_FALSE(cfg::reaches(blue, {"10.0.0.9", "blu"}));
  CHECK_FALSE(cfg::reaches(blue, {"10.0.0.9", {}}));
  CHECK(cfg::reaches({}, {}));
}

TEST_CASE("a gray release leaves the main release unchanged", "[configuration]") {
  configuration_group g;
  write(g, released("1"));
  CHECK(write(g, released("2", beta)) == cfg::write_reply{true, 0, {}});
  CHECK(write(g, released("3", blue)) == cfg::write_reply{true, 0, {}});
  CHECK(write(g, released("4", beta)) == cfg::write_reply{true, 1, {}});
  CHECK(content_of(g, app) == "1");
  CHECK(release_of(g, beta) == "text 4");
  CHECK(release_of(g, blue) == "text 3");
  CHECK(history_of(g, app).size() == 1);
  CHECK(write(g, withdrawal(beta)) == cfg::write_reply{true, 1, {}});
  CHECK(write(g, withdrawal(beta)) == cfg::write_reply{true, 0, {}});
  CHECK(release_of(g, beta).empty());
  CHECK(release_of(g, blue) == "text 3");
}

TEST_CASE("removing a configuration removes its gray releases", "[configuration]") {
  configuration_group g;
  write(g, released("1"));
  write(g, released("2", beta));
  write(g, removal(app));
  CHECK(release_of(g, beta).empty());
  for (const auto& [where, text] : g.keys()) {
    CHECK_FALSE(where.starts_with("cg"));
    CHECK_FALSE(where.starts_with("cw"));
  }
  CHECK(g.heard->told ==
        std::vector<std::string>{"put |g|app", "committed", "released |g|app to beta", "committed",
                                 "withdrew |g|app from beta", "erased |g|app", "committed"});
}

TEST_CASE("loading the state reports gray releases to the observer", "[configuration]") {
  configuration_group g;
  write(g, released("1"));
  write(g, released("2", blue));
  g.heard->told.clear();
  g.load();
  CHECK(g.heard->told ==
        std::vector<std::string>{"begin", "put |g|app", "released |g|app to tag_blue", "loaded"});
}

TEST_CASE("a publication without a type keeps the current type", "[configuration]") {
  configuration_group g;
  auto first = released("1");
  first.what.type = "";
  write(g, first);
  CHECK(type_of(g) == "text");
  auto second = released("2");
  second.what.type = "json";
  write(g, second);
  auto third = released("3");
  third.what.type = "";
  write(g, third);
  CHECK(type_of(g) == "json");
  auto for_some = released("4", beta);
  for_some.what.type = "";
  write(g, for_some);
  CHECK(release_of(g, beta) == "json 4");
}

TEST_CASE("an expected digest guards existing content but does not block the first publication",
          "[configuration]") {
  configuration_group g;
  for (const auto& to : {cfg::audience{}, beta}) {
    auto c = released("1", to);
    c.what.expected_md5 = "0";
    CHECK(write(g, c).done);
    c = released("2", to);
    c.what.expected_md5 = "0";
    std::string md5;
    CHECK_FALSE(write(g, c, &md5).done);
    CHECK(md5 == digest("1"));
    c = released("3", to);
    c.what.expected_md5 = digest("1");
    CHECK(write(g, c).done);
  }
}

TEST_CASE("a configuration has at most ten gray releases", "[configuration]") {
  configuration_group g;
  for (int i = 0; i < 10; ++i) {
    const auto tag = std::to_string(i);
    CHECK(write(g, released("1", {cfg::audience_kind::tag, tag})).done);
  }
  CHECK(g.apply(cfg::encode(released("1", beta))).error.find("10 releases") != std::string::npos);
  CHECK(write(g, released("2", {cfg::audience_kind::tag, "3"})).done);
}

TEST_CASE("configurations are found by their ids, in any namespace", "[configuration]") {
  configuration_group g;
  write(g, publication({"", "g", "a"}, "1"));
  write(g, publication({"dev", "g", "b"}, "1"));
  const auto r = g.ask(cfg::encode(cfg::list_ids{{2, 7, 1}}));
  const auto found = cfg::decode_list_reply(r.data);
  REQUIRE(found);
  REQUIRE(found->items.size() == 2);
  CHECK(found->items[0].key.tenant == "dev");
  CHECK(found->items[1].key.data_id == "a");
}

TEST_CASE("the next history row is the next change of the same configuration", "[configuration]") {
  configuration_group g;
  write(g, publication(app, "1"));
  write(g, publication({"", "g", "other"}, "1"));
  write(g, publication(app, "2"));
  write(g, publication(app, "3"));
  const auto after = [&](std::uint64_t id) {
    const auto r = g.ask(cfg::encode(cfg::next_history_row{app, id}));
    const auto found = cfg::decode_history_row_reply(r.data);
    REQUIRE(found);
    return found->row ? found->row->id : 0;
  };
  CHECK(after(1) == 3);
  CHECK(after(3) == 4);
  CHECK(after(4) == 0);
}

TEST_CASE("the log bytes of gray release commands do not change") {
  cfg::release c;
  c.what.key = {"t", "g", "d"};
  c.what.content = "a";
  c.what.md5 = "m";
  c.what.source = {"i", "u"};
  c.what.stamp = {258, 2, raft::node_id{1}};
  c.to = blue;
  CHECK(hex(cfg::encode(c)) ==
        "dc00120101a752454c4541534593a174a167a164c40161a16da0a09090909090909092a169a1"
        "7593cd010202019202a4626c7565");
  CHECK(hex(cfg::encode(
            cfg::release_remove{{"t", "g", "d"}, blue, {"i", "u"}, {258, 2, raft::node_id{1}}})) ==
        "970101ae52454c454153455f52454d4f564593a174a167a1649202a4626c756592a169a17593"
        "cd01020201");
  const auto bytes = cfg::encode(c);
  CHECK(std::get<cfg::release>(*cfg::decode_change(bytes)) == c);
  auto nobody = c;
  nobody.to.who = "";
  CHECK_FALSE(cfg::decode_change(cfg::encode(nobody)));
}

}  // namespace configuration_releases_test
