// How many keys the requests about configurations read, and that the data kept in memory to save
// reads gives the same results as the state.
#include <random>

#include "nacos/state/configuration/configuration_answers.hpp"
#include "processors/wildcard.hpp"
#include "tests/nacos/state/configuration_fixture.hpp"

namespace configuration_cost_test {

using namespace troupe;
using namespace troupe::test;

namespace {

class counting_batch final : public persistence::state_batch {
 public:
  explicit counting_batch(persistence::memory_keys initial = {}) : keys(std::move(initial)) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    ++reads;
    const auto found = keys.find(key);
    return found == keys.end() ? std::nullopt : std::optional(found->second);
  }
  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    ++reads;
    persistence::scan_keys(keys, prefix, from, [&](std::string_view key, std::string_view value) {
      ++reads;
      return visit(key, value);
    });
  }
  [[nodiscard]] persistence::status read_status() const override { return failure; }
  void put(std::string_view key, std::string_view value) override {
    keys[std::string(key)] = value;
  }
  void erase(std::string_view key) override { keys.erase(std::string(key)); }

  persistence::memory_keys keys;
  persistence::status failure;
  mutable std::size_t reads = 0;
};

std::size_t reads_of(const configuration_group& g, const std::string& query) {
  const counting_batch view(g.keys());
  REQUIRE(g.processor().query(query, view).success);
  return view.reads;
}

cfg::search search_for(std::string_view group, std::string_view data_id, cfg::page_wanted page) {
  cfg::search q;
  q.config_group = group;
  q.data_id = data_id;
  q.blur = true;
  q.page = page;
  return q;
}

void add_to_two_groups(configuration_group& g, int first, int end) {
  for (int i = first; i < end; ++i) {
    const auto data_id = "app-" + std::to_string(i);
    for (const auto* group : {"blue", "red"}) write(g, publication({"", group, data_id}, "x"));
  }
}

processors::stamp request_number(std::uint64_t n) {
  return {0, n, raft::node_id{1}};
}

}  // namespace

TEST_CASE("a page or a named configuration takes the same reads among ten times as many",
          "[configuration]") {
  configuration_group g;
  g.load();
  const auto costs = [&](std::uint64_t last_page) {
    return std::vector{reads_of(g, cfg::encode(search_for("", "", {1, 10}))),
                       reads_of(g, cfg::encode(search_for("", "**", {last_page, 10}))),
                       reads_of(g, cfg::encode(search_for("red", "app*", {2, 10}))),
                       reads_of(g, cfg::encode(search_for("", "app-1000", {1, 10}))),
                       reads_of(g, cfg::encode(cfg::list_matches{"", "red", "app-1000"})),
                       reads_of(g, cfg::encode(cfg::list_matches{"", "", "other*"}))};
  };
  add_to_two_groups(g, 1'000, 1'050);
  const auto among_few = costs(10);
  add_to_two_groups(g, 1'050, 1'500);
  CHECK(costs(100) == among_few);
}

TEST_CASE("a search agrees with the state after any publications, removals and loads",
          "[configuration]") {
  const auto seed = GENERATE(1U, 2U);
  std::mt19937 random(seed);
  const auto any_of = [&](const std::vector<std::string_view>& all) {
    return all[random() % all.size()];
  };
  configuration_group g;
  g.load();
  for (int step = 0; step < 1'200; ++step) {
    const auto data_id = std::string(any_of({"a", "m", "z"})) + std::to_string(random() % 60);
    const cfg::item_key key{any_of({"", "", "", "dev"}), any_of({"g", "g1", "h"}), data_id};
    random() % 4 == 0 ? write(g, removal(key)) : write(g, publication(key, "x"));
    if (step % 500 == 0) g.load();
    if (step % 8 != 0) continue;
    const auto q = search_for(any_of({"", "*", "g", "g*", "*1", "h"}),
                              any_of({"", "*", "m*", "m1", "z*5", "*7"}),
                              {1 + random() % 3, 1 + random() % 9});
    std::vector<std::string> expected;
    for (const auto& [name, md5] : g.heard->standing) {
      const auto pattern = "|" + std::string(q.config_group.empty() ? "*" : q.config_group) + "|" +
                           std::string(q.data_id.empty() ? "*" : q.data_id);
      if (processors::matches_wildcard(pattern, name)) expected.push_back(name);
    }
    INFO("step " << step << ": " << q.config_group << ' ' << q.data_id);
    const auto found = g.ask(cfg::encode(q)).data;
    REQUIRE(cfg::decode_search_reply(found)->total == expected.size());
    REQUIRE(found == *cfg::answer(q, counting_batch(g.keys())));
  }
}

TEST_CASE("a page and its total agree while the index is a commit behind", "[configuration]") {
  configuration_group g;
  g.load();
  g.apply_only(cfg::encode(publication({"", "g", "a"}, "x")));
  g.apply_only(cfg::encode(publication({"", "g", "b"}, "x")));
  const auto found = g.ask(cfg::encode(search_for("", "", {1, 1}))).data;
  CHECK(cfg::decode_search_reply(found)->items.size() == 1);
  CHECK(cfg::decode_search_reply(found)->total == 2);
}

TEST_CASE("the next history row is found without reading all later ones", "[configuration]") {
  configuration_group g;
  const cfg::item_key key{"", "g", "a"};
  write(g, publication(key, "first"));
  add_to_two_groups(g, 0, 10);
  for (int i = 0; i < 300; ++i) write(g, publication(key, "later"));
  const auto query = cfg::encode(cfg::next_history_row{key, 1});
  const auto found = g.ask(query).data;
  CHECK(cfg::decode_history_row_reply(found)->row->id == 22);
  CHECK(reads_of(g, query) < 100);
}

TEST_CASE("cached requests write the same rows as uncached ones, also after a rollback") {
  constexpr std::uint64_t kept = 5;
  const auto seed = GENERATE(1U, 2U);
  std::mt19937 random(seed);
  const processors::recent_requests plain(kept);
  processors::cached_requests cached(kept);
  counting_batch expected;
  counting_batch actual;
  for (int step = 0; step < 500; ++step) {
    const auto request = request_number(random() % 12);
    const auto known = plain.answer(expected, request);
    REQUIRE(cached.answer(actual, request) == known);
    if (known) continue;
    cached.remember(actual, request, std::to_string(step));
    if (random() % 5 == 0) {
      actual.keys = expected.keys;
    } else {
      plain.remember(expected, request, std::to_string(step));
    }
    REQUIRE(actual.keys == expected.keys);
  }
}

TEST_CASE("cached requests read only the count for a new request") {
  processors::cached_requests cached(2);
  counting_batch batch;
  for (std::uint64_t n = 0; n < 3; ++n) cached.remember(batch, request_number(n), "done");
  batch.reads = 0;
  CHECK_FALSE(cached.answer(batch, request_number(3)));
  cached.remember(batch, request_number(3), "done");
  CHECK(batch.reads == 2);
}

TEST_CASE("a loaded state's requests and names replace the cached ones", "[configuration]") {
  processors::configuration_items items;
  const auto apply = [&](const cfg::publish& c, counting_batch& batch) {
    const command entry{raft::log_index{1}, raft::term{1}, raft::bytes(cfg::encode(c))};
    REQUIRE(items.apply(entry, batch).success);
    items.committed();
  };
  configuration_group other;
  const auto repeated = publication({"", "g", "b"}, "x");
  write(other, repeated);
  counting_batch before;
  items.loaded(before);
  apply(publication({"", "g", "a"}, "x"), before);

  counting_batch snapshot(other.keys());
  items.loaded(snapshot);
  apply(repeated, snapshot);
  CHECK(snapshot.keys == other.keys());
  const auto second_page = items.query(cfg::encode(search_for("", "", {2, 1})), snapshot).data;
  CHECK(cfg::decode_search_reply(second_page)->total == 1);
}

TEST_CASE("a search does not use an index whose load failed", "[configuration]") {
  configuration_group g;
  add_to_two_groups(g, 0, 2);
  processors::configuration_items items;
  counting_batch unreadable;
  unreadable.failure = {persistence::status_code::lacking, "too many open files"};
  items.loaded(unreadable);
  const auto query = cfg::encode(search_for("", "", {2, 1}));
  const auto found = items.query(query, counting_batch(g.keys())).data;
  CHECK(cfg::decode_search_reply(found)->total == 4);
}

}  // namespace configuration_cost_test
