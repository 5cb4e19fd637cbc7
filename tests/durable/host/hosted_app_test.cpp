// Apps on real nodes in one process.
#include "durable/host/hosted_app.hpp"

#include <mutex>
#include <set>

#include "cluster/directory/cluster_directory.hpp"
#include "durable/host/app_replica.hpp"
#include "durable/host/worker_host.hpp"
#include "node/node_internals.hpp"
#include "persistence/memory_state.hpp"
#include "tests/node/cluster_fixture.hpp"
#include "troupe/actor.hpp"
#include "troupe/client.hpp"
#include "troupe/session.hpp"

namespace hosted_app_test {

using namespace troupe;
using namespace std::chrono_literals;
using testing::eventually;
using testing::patience;

// clang-format off
struct add    { int amount = 0;           TROUPE_FIELDS(add, amount) };
struct remind { std::int64_t in_ms = 0;   TROUPE_FIELDS(remind, in_ms) };
struct ring   { std::int64_t due_ms = 0;  TROUPE_FIELDS(ring, due_ms) };
struct notify {                           TROUPE_FIELDS(notify) };
struct fetch  {                           TROUPE_FIELDS(fetch) };
struct sign   {                           TROUPE_FIELDS(sign) };
struct whoami {                           TROUPE_FIELDS(whoami) };
struct date   {                           TROUPE_FIELDS(date) };
struct today  {                           TROUPE_FIELDS(today) };
struct total  {                           TROUPE_FIELDS(total) };
// clang-format on

struct tally {
  int sum = 0;
  TROUPE_FIELDS(tally, sum)
  using api = list<add, remind, notify, fetch, sign, whoami, date, today, total>;
  using internal = list<ring, response_of<int>>;
  using event = add;

  int on(context& c, add m) {
    c.publish(m);
    return sum += m.amount;
  }
  void on(context& c, remind m) {
    const auto due = c.now() + std::chrono::milliseconds(m.in_ms);
    c.set_timer("reminder", due, ring{due.time_since_epoch().count()});
  }
  void on(context& c, ring m) { sum += c.now().time_since_epoch().count() >= m.due_ms ? 1 : -1; }
  void on(context& c, notify m) { c.effect(m); }
  void on(context& c, fetch) { c.effect(add{3}); }
  void on(context&, const response_of<int>& r) { sum += r ? *r : -1; }
  std::string on(context& c, sign) { return c.caller(); }
  std::string on(const context& c, whoami) const { return c.caller(); }
  std::int64_t on(context& c, date) { return c.now().time_since_epoch().count(); }
  std::int64_t on(const context& c, today) const { return c.now().time_since_epoch().count(); }
  int on(const context&, total) const { return sum; }
};

using effect_handler = std::function<int(const attempt&)>;

app tallies(
    const app_options& options = {},
    const effect_handler& handler = [](const attempt&) { return 10; }) {
  return app("tallies", options)
      .actors<tally>()
      .effect<notify>([handler](notify, const attempt& a) { return handler(a); });
}

const call_options patient{.timeout = patience};

class app_cluster : public testing::cluster {
 public:
  explicit app_cluster(std::size_t size, const app& added = tallies(), const tuning& tune = {})
      : cluster(size, {}, tune) {
    for (auto& [id, n] : nodes()) REQUIRE(n->add(added).code == error_code::ok);
    for (auto& [id, n] : nodes()) {
      REQUIRE(eventually([&ready = *n] { return reasons_of(ready).empty(); }));
    }
  }

  void restart(raft::node_id id, const app& added) {
    stop(id);
    start(id);
    REQUIRE(at(id.value()).add(added).code == error_code::ok);
  }
  std::unique_ptr<client> connect(const std::string& user = {}) {
    client_options o;
    for (const auto& [id, address] : members()) o.endpoints.push_back(address);
    o.user = user;
    o.password = user;
    return *client::connect(o);
  }
  durable::app_report report(std::uint64_t id) {
    return durable::find_app(at(id), "tallies")->report();
  }
};

template <class T>
T value_of(std::future<outcome<T>> pending) {
  auto r = pending.get();
  if (!r) FAIL(name_of(r.error().code) << ": " << r.error().message);
  return *std::move(r);
}

template <class Reply>
Reply reply_of(const result& r) {
  if (!r) FAIL(name_of(r.error().code) << ": " << r.error().message);
  auto decoded = durable::decode_reply<Reply>(r->data.view());
  REQUIRE(decoded);
  return *std::move(decoded);
}

int await_nonzero(const ref<tally>& actor) {
  return value_of(actor.wait_until(
      total{}, [](int sum) { return sum != 0; }, patience));
}

template <class Message>
std::string bytes_of(const Message& m) {
  return durable::encode_message(durable::type_of<Message>(), &m).bytes;
}

std::uint64_t wall_ms() {
  return static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch() / 1ms);
}

TEST_CASE("calls from nodes and a client take effect once while the leader stops") {
  app_cluster c(3);
  const auto remote = c.connect();
  for (auto& [id, n] : c.nodes()) value_of(ref<tally>(*n, "tallies", "a").call(add{1}, patient));
  const ref<tally> actor(*remote, "tallies", "a");
  CHECK(value_of(actor.call(add{1}, patient)) == 4);

  const auto leader = c.await_leader("tallies");
  constexpr int calls = 200;
  std::vector<std::future<outcome<int>>> pending;
  pending.reserve(calls);
  for (int i = 0; i < calls; ++i) pending.push_back(actor.call(add{1}, patient));
  c.stop(leader);
  std::set<int> sums;
  for (auto& call : pending) sums.insert(value_of(std::move(call)));
  CHECK(sums.size() == calls);
  CHECK(value_of(actor.call(total{}, patient)) == 4 + calls);
}

TEST_CASE("a timer fires once and not early, although its leader stops") {
  app_cluster c(3);
  const auto remote = c.connect();
  const ref<tally> actor(*remote, "tallies", "a");
  REQUIRE(actor.call(remind{400}, patient).get());
  c.stop(c.await_leader("tallies"));
  CHECK(await_nonzero(actor) == 1);
}

TEST_CASE("a query's time advances while the shard is idle") {
  app_cluster c(1);
  const ref<tally> actor(c.at(1), "tallies", "a");
  const auto written_ms = value_of(actor.call(date{}, patient));
  CHECK(eventually([&] { return value_of(actor.call(today{}, patient)) > written_ms; }));
}

TEST_CASE("a native call passes its trace on to the effect") {
  std::promise<std::string> seen;
  std::once_flag once;
  app_cluster c(1, tallies({}, [&](const attempt& a) {
                  std::call_once(once, [&] { seen.set_value(a.traceparent); });
                  return 10;
                }));
  const std::string trace = "00-0af7651916cd43dd8448eb211c80319c-";
  const call_options traced{.timeout = patience, .traceparent = trace + "b7ad6b7169203331-01"};
  const auto remote = c.connect();
  const ref<tally> actor(*remote, "tallies", "a");
  REQUIRE(actor.call(notify{}, traced).get());
  await_nonzero(actor);
  CHECK_THAT(seen.get_future().get(), Catch::Matches(trace + "[0-9a-f]{16}-01"));
}

TEST_CASE("an effect that throws is retried with the same key, and the actor gets its result") {
  std::mutex guard;
  std::vector<std::string> keys;
  app_cluster c(1, tallies({}, [&](const attempt& a) {
                  const std::lock_guard lock(guard);
                  keys.push_back(a.key);
                  if (keys.size() == 1) throw std::runtime_error("the mail server is down");
                  return 10;
                }));
  const ref<tally> actor(c.at(1), "tallies", "a");
  REQUIRE(actor.call(notify{}, patient).get());
  CHECK(await_nonzero(actor) == 10);
  const auto counted = c.report(1).counters.effects.at("notify");
  CHECK(counted.failed == 1);
  CHECK(counted.returned == 1);
  const std::lock_guard lock(guard);
  REQUIRE(keys.size() == 2);
  CHECK(keys[0] == keys[1]);
}

TEST_CASE("every node shows an overdue effect, which delays no other type and may still succeed") {
  std::promise<void> release;
  auto added = app("tallies").actors<tally>();
  added.effect<notify>(
      [released = release.get_future().share()](notify, const attempt& a) {
        if (a.number == 1) throw std::runtime_error("the mail server is down");
        released.wait_for(patience);
        return 10;
      },
      {.timeout = 1ms, .concurrency = 1, .retry_delay_min = 1ms});
  added.effect<add>([](add m, const attempt&) { return m.amount; });
  app_cluster c(3, added);
  const ref<tally> actor(c.at(1), "tallies", "a");
  REQUIRE(actor.call(notify{}, patient).get());

  for (auto& [id, n] : c.nodes()) {
    const auto hosted = durable::find_app(*n, "tallies");
    REQUIRE(eventually([&] {
      std::promise<std::map<std::uint64_t, durable::effect_progress>> found;
      hosted->progress_of_effects({1, 1}, [&](auto all) { found.set_value(std::move(all)); });
      return found.get_future().get()[1] ==
             durable::effect_progress{1, 2, true, true, 0, "the mail server is down"};
    }));
    REQUIRE(eventually([&] {
      std::promise<durable::shard_report> total;
      hosted->survey([&](const auto& shards) { total.set_value(durable::total_of(shards)); });
      const auto overdue = total.get_future().get().overdue_effects;
      return !overdue.empty() && overdue[0].name == "notify" && overdue[0].count == 1;
    }));
  }
  const auto leader = c.await_leader("tallies").value();
  CHECK(eventually([&] { return c.report(leader).counters.overdue_attempts["notify"] > 0; }));
  CHECK(c.report(leader).overdue_effects.size() == 1);

  const ref<tally> other(c.at(1), "tallies", "b");
  REQUIRE(other.call(fetch{}, patient).get());
  CHECK(await_nonzero(other) == 3);
  CHECK(c.report(leader).overdue_effects.size() == 1);
  release.set_value();
  CHECK(await_nonzero(actor) == 10);
}

TEST_CASE("a native client cannot forge its caller, a stamp or a driver operation") {
  app_cluster c(1, tallies(), [](node_options& o) {
    o.check_client = [](const auto&, const auto&, const auto& done) {
      done({error_code::ok, "ann", {}});
    };
  });
  const auto remote = c.connect("a name that the check replaces");
  const auto shard = remote->group("tallies");
  const durable::actor_address actor{"tally", "a"};
  const propose_options proposal{.timeout = patience, .expected_term = {}};

  const auto signed_by = reply_of<durable::call_reply>(
      shard
          .propose(encode(durable::call_command{actor, "sign", bytes_of(sign{}), "root"}), proposal)
          .get());
  CHECK(*durable::decode_value<std::string>(signed_by.value) == "ann");
  const auto asked_by = reply_of<durable::call_reply>(
      shard
          .query(encode(durable::actor_query{actor, "whoami", bytes_of(whoami{}), "root"}),
                 {.timeout = patience})
          .get());
  CHECK(*durable::decode_value<std::string>(asked_by.value) == "ann");

  auto next_year = encode(durable::call_command{actor, "date", bytes_of(date{}), "ann"});
  const auto before_ms = wall_ms();
  constexpr std::uint64_t day_ms = 86'400'000;
  durable::set_stamp(next_year, {before_ms + 365 * day_ms, 1});
  const auto dated = reply_of<durable::call_reply>(shard.propose(next_year, proposal).get());
  const auto stamp_ms =
      static_cast<std::uint64_t>(*durable::decode_value<std::int64_t>(dated.value));
  CHECK(stamp_ms > before_ms - day_ms);
  CHECK(stamp_ms < before_ms + day_ms);

  for (const durable::shard_command& forged : std::vector<durable::shard_command>{
           durable::declare_command{}, durable::deliver_command{}, durable::tick_command{},
           durable::effect_done_command{}, durable::receive_command{},
           durable::acknowledge_command{}}) {
    const auto r = shard.propose(encode(forged), proposal).get();
    REQUIRE_FALSE(r);
    CHECK(r.error().message == "only the app's leader may propose this operation");
  }
  const auto garbage = shard.propose("garbage", proposal).get();
  REQUIRE_FALSE(garbage);
  CHECK(garbage.error().code == error_code::invalid_argument);
  // A session's command would reach the shard without a stamp of the leader.
  const auto opened = session::open(c.at(1).group("tallies"), {.timeout = patience}).get();
  REQUIRE_FALSE(opened);
  CHECK(opened.error().code == error_code::invalid_argument);
  CHECK(c.at(1).inside().groups->find("tallies")->waiting_bytes() == 0);
}

TEST_CASE("a node without the app does not forward a client's command, which it cannot check") {
  testing::cluster c(3);
  for (const std::uint64_t id : {1, 2}) REQUIRE(c.at(id).add(tallies()).code == error_code::ok);
  auto& without = c.at(3);
  without.finish_adding();
  value_of(ref<tally>(c.at(1), "tallies", "a").call(add{1}, patient));
  REQUIRE(eventually([&] { return without.inside().cluster->route("tallies").has_value(); }));
  const std::string user;
  std::promise<result> outcome;
  codec::request sent;
  sent.group = "tallies";
  sent.timeout_ms = 10'000;
  sent.data = raft::bytes(encode(durable::tick_command{}));
  without.inside().backend->submit(std::move(sent),
                                   {.source = groups::request_source::client, .user = &user},
                                   [&outcome](result r) { outcome.set_value(std::move(r)); });
  const auto r = outcome.get_future().get();
  REQUIRE_FALSE(r);
  CHECK(is_retriable(r.error().code));
}

TEST_CASE("a follower holds a poll until the actor publishes an event") {
  app_cluster c(3);
  const auto follower = c.a_follower("tallies").value();
  const ref<tally> actor(c.at(follower), "tallies", "a");
  const auto start = durable::parse_cursor(value_of(actor.read(total{}, patient)).at.text);
  const durable::poll_query poll{.actor = {"tally", "a"}, .after = *start, .wait_ms = 60'000};
  auto pending = c.at(follower).group("tallies").query(encode(poll), {.timeout = 2 * patience});
  value_of(ref<tally>(c.at(follower), "tallies", "another").call(add{1}, patient));
  CHECK(c.report(follower).waiting_polls == 1);
  value_of(actor.call(add{7}, patient));
  REQUIRE(pending.wait_for(30s) == std::future_status::ready);  // before the wait is over
  const auto reply = reply_of<durable::poll_reply>(pending.get());
  REQUIRE(reply.events.size() == 1);
  CHECK(reply.events[0].value == bytes_of(add{7}));
  CHECK(c.report(follower).waiting_polls == 0);
}

TEST_CASE("a poll ends when its time is over or its node stops") {
  app_cluster c(1);
  const auto shard = c.at(1).group("tallies");
  const auto poll_for = [&](std::uint32_t wait_ms) {
    return shard.query(encode(durable::poll_query{.actor = {"tally", "a"}, .wait_ms = wait_ms}),
                       {.timeout = 2 * patience});
  };
  auto lasting = poll_for(60'000);
  CHECK(reply_of<durable::poll_reply>(poll_for(30).get()).events.empty());
  CHECK(lasting.wait_for(0s) == std::future_status::timeout);
  c.stop(raft::node_id{1});
  CHECK(lasting.wait_for(0s) == std::future_status::ready);
}

raft::configuration only_node_1() {
  raft::configuration members;
  members.voters = {raft::node_id{1}};
  return members;
}

TEST_CASE("a leader stamps no command and serves no worker below the oldest live level") {
  app_cluster c(1);
  const auto services = durable::host_services::of(c.at(1));
  const auto defined = std::make_shared<durable::app_definition>();
  defined->name = "theatre";
  defined->has_workers = true;
  durable::shared_capacity shared;
  shared.workers = std::make_shared<durable::worker_host>("theatre", 1, services);
  const auto replica = std::make_shared<durable::app_replica>(
      defined, 0, services, shared, [](auto& /*stopped*/) {}, nullptr);
  replica->configured(only_node_1());
  replica->shard_processor()->loaded(*persistence::memory_state().view());
  replica->shard_processor()->leader_started(raft::term{1});
  std::vector<raft::bytes> commands{raft::bytes(durable::encode(durable::tick_command{}))};

  replica->agreed({codec::group_level::level_6, 1});
  CHECK(replica->stamp(commands).code == error_code::no_leader);
  CHECK(shared.workers->report().shards.empty());
  CHECK_FALSE(replica->not_ready().empty());

  replica->agreed({codec::oldest_live_level, 1});
  CHECK(replica->stamp(commands).code == error_code::ok);
  CHECK(shared.workers->report().shards.size() == 1);
  CHECK(replica->not_ready().empty());
  replica->stop();
  shared.effects->stop();
}

TEST_CASE("a leader runs no driver until it has applied the oldest live level") {
  struct watched_gate final : durable::shard_gate {
    using shard_gate::observe;
    using shard_gate::set_leading;
    using shard_gate::shard_gate;
    [[nodiscard]] bool is_unused() const override { return false; }
    [[nodiscard]] std::string not_ready() const override { return {}; }
    [[nodiscard]] durable::shard_status status_for_driver(
        const replica_view& replica) const override {
      has_driven = true;
      return *replica.status;
    }
    mutable std::atomic<bool> has_driven{false};
  };
  app_cluster c(1);
  const auto services = durable::host_services::of(c.at(1));
  const durable::shared_capacity shared;
  const auto gate =
      std::make_shared<watched_gate>(*tallies().definition(), "tallies", services, shared);
  gate->configured(only_node_1());
  gate->agreed({codec::group_level::level_6, 1});
  gate->observe({}, true);
  gate->set_leading(true);
  gate->start(c.at(1).inside().system());
  // The driver's loop also ends polls, so it has had a whole turn before the second one ends.
  for (int polls = 0; polls < 2; ++polls) {
    const auto ended = std::make_shared<std::promise<void>>();
    gate->poll({.actor = {"tally", "a"}, .wait_ms = 50}, {},
               [ended](const result& /*reply*/) { ended->set_value(); });
    REQUIRE(ended->get_future().wait_for(patience) == std::future_status::ready);
  }
  CHECK_FALSE(gate->has_driven);

  gate->agreed({codec::oldest_live_level, 1});
  CHECK(eventually([&] { return gate->has_driven.load(); }));
  gate->stop();
  shared.effects->stop();
}

TEST_CASE("an upgraded app keeps its state and declares its schema without a call") {
  app_cluster c(1);
  value_of(ref<tally>(c.at(1), "tallies", "a").call(add{5}, patient));
  c.restart(raft::node_id{1}, tallies({.version = 2}));
  CHECK(eventually([&] { return total_of(c.report(1).shards).status.schema_version == 2; }));
  CHECK_FALSE(total_of(c.report(1).shards).is_stopped);
  CHECK(value_of(ref<tally>(c.at(1), "tallies", "a").call(add{1}, patient)) == 6);
}

TEST_CASE("a node is not ready if its app changes the schema under the same version") {
  app_cluster c(1);
  c.restart(raft::node_id{1}, app("tallies").actors<tally>());
  CHECK(eventually([&] {
    const auto reasons = app_cluster::reasons_of(c.at(1));
    return reasons.size() == 1 && reasons[0].find("notify") != std::string::npos;
  }));
}

TEST_CASE("a node rejects an app whose name is taken or invalid") {
  app_cluster c(1);
  auto& n = c.at(1);
  REQUIRE(n.add(std::make_shared<testing::counter>()).code == error_code::ok);
  CHECK(n.add(tallies({.version = 2})).code == error_code::duplicate_group);
  CHECK(n.add(app("counter").actors<tally>()).code == error_code::duplicate_group);
  CHECK(n.add(app("no spaces").actors<tally>()).code == error_code::invalid_argument);
  CHECK(durable::find_app(n, "counter") == nullptr);
  REQUIRE(durable::apps_of(n).size() == 1);
  CHECK(durable::apps_of(n)[0]->definition().version == 1);
}

}  // namespace hosted_app_test
