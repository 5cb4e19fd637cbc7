// A sharded app on real nodes in one process, used through a node that holds none of its shards.
#include <map>
#include <mutex>

#include "backup/resharding/operations.hpp"
#include "durable/api/gathered_pages.hpp"
#include "durable/host/hosted_app.hpp"
#include "groups/replicas/control.hpp"
#include "tests/node/placed_cluster.hpp"
#include "troupe/actor.hpp"
#include "troupe/client.hpp"

namespace sharded_app_test {

using namespace troupe;
using namespace std::chrono_literals;
using raft::node_id;
using testing::eventually;
using testing::patience;

// clang-format off
struct pay    { std::string to; TROUPE_FIELDS(pay, to) };
struct coin   { int number = 0; TROUPE_FIELDS(coin, number) };
struct count  {                 TROUPE_FIELDS(count) };
struct sign   {                 TROUPE_FIELDS(sign) };
struct whoami {                 TROUPE_FIELDS(whoami) };
// clang-format on

struct purse {
  int coins = 0;
  TROUPE_FIELDS(purse, coins)
  using api = list<pay, coin, count, sign, whoami>;
  using event = coin;

  void on(context& c, const pay& m) { c.send<purse>(m.to, coin{}); }
  int on(context& c, coin) {
    c.publish(coin{++coins});
    return coins;
  }
  int on(const context&, count) const { return coins; }
  std::string on(context& c, sign) { return c.caller(); }
  std::string on(const context& c, whoami) const { return c.caller(); }
};

constexpr std::uint32_t shard_count = 2;
constexpr std::uint32_t requests_max = 64;
const call_options patient{.timeout = patience};

std::string key_in(std::uint32_t shard) {
  std::string key = "k";
  while (durable::shard_of("purse", key, shard_count) != shard) key += 'k';
  return key;
}

template <class T>
T value_of(std::future<outcome<T>> pending) {
  auto r = pending.get();
  if (!r) FAIL(name_of(r.error().code) << ": " << r.error().message);
  return *std::move(r);
}

error_code code_of(std::future<result> pending) {
  const auto r = pending.get();
  return r ? error_code::ok : r.error().code;
}

/// Node 4 holds no shard. Every native client is the user `ann`.
class purses : public testing::placed_cluster {
 public:
  enum class fourth_node : std::uint8_t { current, behind };

  explicit purses(fourth_node directory_of = fourth_node::current)
      : placed_cluster({.tune = configure}) {
    const auto added =
        troupe::app("purses", {.version = 2}).actors<purse>().shards(shard_count).shards_max(4);
    for (auto& [id, n] : nodes()) REQUIRE(n->add(added).code == error_code::ok);
    REQUIRE(eventually([&] {
      return std::ranges::all_of(directory().nodes,
                                 [](const auto& n) { return n.second.supports("purses", 2); });
    }));
    if (directory_of == fourth_node::behind) stop_directory_on(4);
    command(placement::set_paused{false});  // no app is created during a pause
    REQUIRE(eventually([&] { return directory().apps.contains("purses"); }));
    if (directory_of == fourth_node::behind) return;
    command(placement::set_paused{true});
    for (const auto* name : {"purses:0", "purses:1"}) move(name, ids({1, 2, 3}));
    for (const auto* name : {"purses:0", "purses:1"}) await_placement(name, ids({1, 2, 3}));
  }

  std::unique_ptr<client> connect_to(std::uint64_t id) {
    client_options o;
    o.endpoints = {members().at(node_id{id})};
    return *client::connect(o);
  }
  /// The node keeps its view of the directory, which no longer changes.
  void stop_directory_on(std::uint64_t id) {
    auto stopped = std::make_shared<std::promise<void>>();
    const auto done = std::make_shared<actors::promise>(
        [stopped](const result&) { stopped->set_value(); }, error{});
    actors::send(*at(id).inside().registry(), groups::stop_group{placement::directory_group, done});
    stopped->get_future().get();
  }

 private:
  static void configure(node_options& o) {
    o.requests_max = requests_max;
    o.check_client = [](const auto&, const auto&, const auto& done) {
      done({error_code::ok, "ann", {}});
    };
  }
};

TEST_CASE("a node without a shard forwards every kind of request, and clients are screened") {
  purses c;
  auto& outside = c.at(4);
  const ref<purse> first(outside, "purses", key_in(0));
  const ref<purse> second(outside, "purses", key_in(1));
  CHECK(value_of(first.call(coin{}, patient)) == 1);
  REQUIRE(first.call(pay{second.key()}, patient).get());
  CHECK(value_of(second.wait_until(count{}, [](int n) { return n != 0; }, patience)) == 1);
  const auto status = encode(durable::status_query{});
  CHECK(code_of(outside.group("purses:1").query(status, {patience, consistency::local})) ==
        error_code::ok);
  for (const auto* name : {"purses", "purses:2", "purses:01", "nothing", "nothing:0"}) {
    INFO(name);
    CHECK(code_of(outside.group(name).query(status, {patience})) == error_code::unknown_group);
  }

  const node_id successor{c.await_leader("purses:0").value() % 3 + 1};
  CHECK(eventually([&] {
    std::promise<error> done;
    outside.transfer("purses:0", to_string(successor),
                     [&](error e) { done.set_value(std::move(e)); });
    return done.get_future().get().code == error_code::ok;
  }));
  std::promise<error> skipped;
  control_group(outside, "purses:0", {codec::control_kind::skip, 1, raft::term{1}},
                [&](error e) { skipped.set_value(std::move(e)); });
  CHECK_THAT(skipped.get_future().get().message, Catch::Contains("out of memory at entry 1"));

  const auto remote = c.connect_to(4);
  for (const auto& key : {first.key(), second.key()}) {
    const ref<purse> actor(*remote, "purses", key);
    CHECK(value_of(actor.call(whoami{}, patient)) == "ann");
    CHECK(value_of(actor.call(sign{}, patient)) == "ann");
  }
  const auto forged = encode(durable::tick_command{});
  CHECK(code_of(remote->group("purses:0").propose(forged, {patience, {}})) == error_code::refused);

  std::promise<std::vector<durable::shard_report>> surveyed;
  const auto app = durable::find_app(outside, "purses");
  CHECK(app->report().shards.empty());
  CHECK_FALSE(app->knows_schema(1));  // the shard might still be at version 1
  CHECK(eventually([&] {
    std::promise<void> fetched;
    app->fetch_schema(1, query_options{}.timeout,
                      [&fetched](const error&) { fetched.set_value(); });
    fetched.get_future().get();
    return app->knows_schema(1);
  }));
  CHECK(eventually([&] {
    surveyed = {};
    app->survey([&](auto shards) { surveyed.set_value(std::move(shards)); });
    return durable::total_of(surveyed.get_future().get()).status.actors == 2;
  }));
}

TEST_CASE("a watch and a waiting poll continue while their shard leaves the node and returns") {
  purses c;
  std::mutex guard;
  std::vector<int> seen;
  const ref<purse> watched(c.at(1), "purses", key_in(0));
  const auto start = value_of(watched.read(count{}, patient)).at;
  const auto watch = watched.watch(start, [&](const outcome<coin>& event, const cursor&) {
    const std::lock_guard lock(guard);
    seen.push_back(event ? event->number : -1);
  });
  std::vector<int> expected;
  const auto add_coin = [&] {
    expected.push_back(value_of(watched.call(coin{}, patient)));
    REQUIRE(eventually([&] {
      const std::lock_guard lock(guard);
      return seen.size() >= expected.size();
    }));
  };
  add_coin();
  for (const auto& voters : {c.ids({2, 3, 4}), c.ids({1, 2, 3})}) {
    c.move("purses:0", voters);
    add_coin();
    c.await_placement("purses:0", voters);
    add_coin();
  }
  {
    const std::lock_guard lock(guard);
    CHECK(seen == std::vector{1, 2, 3, 4, 5});
  }

  // A poll that waits on another node can be ended here.
  const auto end = *durable::parse_cursor(value_of(watched.read(count{}, patient)).at.text);
  const auto app = durable::find_app(c.at(4), "purses");
  std::promise<result> polled;
  app->poll({}, {.actor = {"purse", watched.key()}, .after = end, .wait_ms = 60'000},
            {2 * patience}, [&polled](result r) { polled.set_value(std::move(r)); });
  CHECK(app->report().waiting_polls == 1);
  app->release_polls();
  CHECK(
      durable::decode_reply<durable::poll_reply>(polled.get_future().get()->data.view())->cursor ==
      end);
}

TEST_CASE("forwarded polls leave room for other requests, and free their places") {
  purses c;
  const ref<purse> watched(c.at(4), "purses", key_in(0));
  auto shard = c.at(4).group("purses:0");
  for (const int coins : {1, 2}) {
    const auto end = *durable::parse_cursor(value_of(watched.read(count{}, patient)).at.text);
    const auto poll = encode(
        durable::poll_query{.actor = {"purse", watched.key()}, .after = end, .wait_ms = 60'000});
    std::vector<std::future<result>> polls;
    while (polls.size() < requests_max) polls.push_back(shard.query(poll, {2 * patience}));
    CHECK(value_of(watched.call(count{}, patient)) == coins - 1);
    REQUIRE(value_of(watched.call(coin{}, patient)) == coins);
    std::map<error_code, std::uint32_t> outcomes;
    for (auto& each : polls) ++outcomes[code_of(std::move(each))];
    CHECK(outcomes[error_code::ok] == requests_max / 8);
    CHECK(outcomes[error_code::overloaded] == requests_max - requests_max / 8);
  }
}

TEST_CASE("a shard and its new leader are found without a directory quorum") {
  purses c;
  const ref<purse> actor(c.at(4), "purses", key_in(0));
  CHECK(value_of(actor.call(coin{}, patient)) == 1);
  for (const std::uint64_t id : {1, 2, 3, 4}) c.stop_directory_on(id);
  c.stop(c.await_leader("purses:0"));
  CHECK(value_of(actor.call(coin{}, patient)) == 2);
  const auto remote = c.connect_to(4);
  CHECK(value_of(ref<purse>(*remote, "purses", actor.key()).call(coin{}, patient)) == 3);
  // The name may belong to an app that this node has not heard of.
  CHECK(code_of(c.at(4).group("newer:0").query("", {1s})) == error_code::no_leader);
}

TEST_CASE("a node whose directory lacks an app finds its shards through the other nodes") {
  purses c(purses::fourth_node::behind);
  REQUIRE_FALSE(c.at(4).inside().cluster->route("purses:1"));
  CHECK(value_of(ref<purse>(c.at(4), "purses", key_in(1)).call(coin{}, patient)) == 1);
  const auto remote = c.connect_to(4);
  CHECK(value_of(ref<purse>(*remote, "purses", key_in(1)).call(coin{}, patient)) == 2);
}

TEST_CASE("a client that asks only the old number of shards lists all actors of a grown app") {
  purses c;
  std::vector<std::string> keys;
  for (char key = 'a'; key <= 'z'; ++key) {
    value_of(ref<purse>(c.at(1), "purses", keys.emplace_back(1, key)).call(coin{}, patient));
  }
  struct running_resharders {
    std::vector<std::shared_ptr<groups::resharder>> all;
    ~running_resharders() {
      for (const auto& one : all) one->stop();
    }
  } resharders;
  for (auto& [id, n] : c.nodes()) {
    resharders.all.push_back(groups::resharder::start(std::shared_ptr<node>(&*n, [](node*) {})));
  }
  REQUIRE(eventually([&] {
    const auto checked = groups::check_resharding(*resharders.all.front(), "purses", 4);
    if (checked) c.propose(checked->command);
    return c.directory().apps.at("purses").shard_count == 4;
  }));

  const auto remote = c.connect_to(4);
  const durable::actors_query query{"purse"};
  for (const std::uint32_t assumed : {2U, 4U}) {
    durable::gathered_pages pages;
    const auto all_reply = [&] {
      pages = {};
      for (std::uint32_t i = 0; i < assumed; ++i) {
        const auto shard = remote->group(codec::shard_group_name("purses", i, assumed));
        pages.add(shard.query(encode(query), {patience}).get(), query.limit);
      }
      return pages.replies == assumed;
    };
    REQUIRE(eventually(all_reply));
    CHECK(pages.total.keys == keys);
  }
}

}  // namespace sharded_app_test
