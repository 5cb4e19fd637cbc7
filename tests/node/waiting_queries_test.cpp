// Queries that wait until the state has passed an index.
#include "node/node_internals.hpp"
#include "tests/node/tenant_cluster.hpp"
#include "troupe/client.hpp"

namespace waiting_queries_test {
namespace {

using namespace troupe;
using namespace troupe::testing;
using namespace std::chrono_literals;

query_options after(raft::log_index index, consistency level = consistency::linearizable) {
  return {patience, level, index};
}

raft::log_index index_of(const group& read) {
  return read.query("", after({})).get().value().index;
}

/// Other entries than commands raise the index too.
response await_sum(const group& read, const std::string& sum, result first) {
  while (first.value().data.view() != sum) first = read.query("", after(first->index)).get();
  return *first;
}

constexpr raft::log_index never{1'000'000'000};

std::size_t waits_at(node& n, const std::string& group) {
  return n.inside().backend->waits()->count_of(group);
}

std::size_t waits_in(cluster& c, const std::string& group) {
  std::size_t count = 0;
  for (auto& [id, n] : c.nodes()) count += waits_at(*n, group);
  return count;
}

std::unique_ptr<client> client_of(const cluster& c) {
  client_options options;
  for (const auto& [id, address] : c.members()) options.endpoints.push_back(address);
  return client::connect(options).value();
}

TEST_CASE("a query waits for a command on a replica, on another node and through a client") {
  const auto level = GENERATE(consistency::linearizable, consistency::local);
  tenant_cluster c(4);
  c.place();
  c.create("tenant:a");
  c.add("tenant:a", "1");
  const auto remote = client_of(c);
  std::vector<group> handles{remote->group("tenant:a")};
  for (auto& [id, n] : c.nodes()) handles.push_back(n->group("tenant:a"));
  const auto seen = index_of(handles[0]);

  std::vector<std::future<result>> waiting;
  for (const auto& each : handles) {
    const raft::log_index far{seen.value() + 1'000};
    const auto why = each.query("", {1s, level, far}).get().error();
    CHECK(why.code == error_code::read_timed_out);
    CHECK(why.reason == error_reason::unchanged);
    CHECK(each.query("", {patience, level}).get().value().index.is_none());
    waiting.push_back(each.query("", after(seen, level)));
  }
  c.add("tenant:a", "2");
  for (std::size_t i = 0; i < handles.size(); ++i) {
    const auto first = waiting[i].get();
    CHECK(first.value().index > seen);
    CHECK(await_sum(handles[i], "3", first).index > seen);
  }
}

TEST_CASE("a follower's local query sees a write if it waits for the index before that") {
  cluster c(3, {"counter"}, keep_leaders);
  const auto leader = c.at(c.await_leader().value()).group("counter");
  const auto follower = c.at(c.a_follower().value()).group("counter");
  for (int sum = 1; sum <= 200; ++sum) {
    const auto written = leader.propose("1", {patience}).get().value().index;
    const raft::log_index before{written.value() - 1};
    const auto read = follower.query("", after(before, consistency::local)).get().value();
    REQUIRE(read.data.view() == std::to_string(sum));
    REQUIRE(read.index >= written);
  }
}

TEST_CASE("a waiting query outlasts its leader, and ends when its group is removed") {
  tenant_cluster c(3);
  const auto made = c.any().find_or_create_group("tenant:a").get().value();
  const auto remote = client_of(c);
  const auto handle = remote->group(made.exact_name());
  auto waiting = handle.query("", after(index_of(handle)));
  c.stop(c.await_leader("tenant:a"));
  c.add("tenant:a", "2");
  const raft::log_index far{await_sum(handle, "2", waiting.get()).index.value() + 1'000};

  auto remote_wait = handle.query("", after(far));
  auto local_wait = c.any().group(made.exact_name()).query("", after(far, consistency::local));
  c.remove("tenant:a");
  c.create("tenant:a");
  CHECK(remote_wait.get().error().code == error_code::unknown_group);
  CHECK(local_wait.get().error().code == error_code::unknown_group);
}

TEST_CASE("10,000 waiting queries let their group quiesce, and one write answers them all") {
  const auto level = GENERATE(consistency::linearizable, consistency::local);
  cluster c(3, {"counter"}, [](node_options& o) {
    keep_leaders(o);
    o.quiesce_after = 100ms;
  });
  auto& leader = c.at(c.await_leader().value());
  const auto handle = leader.group("counter");
  const raft::log_index far{index_of(handle).value() + 100};
  std::vector<std::future<result>> waiting(10'000);
  for (auto& each : waiting) each = handle.query("", after(far, level));

  CHECK(eventually([&] { return cluster::group_of(leader).core.quiesced; }));
  CHECK(handle.query("").get());

  while (handle.propose("1", {patience}).get().value().index <= far) {
  }
  CHECK(std::ranges::all_of(waiting, [&](auto& each) { return each.get().value().index > far; }));
  CHECK(handle.query("", after(far, level)).get());
}

TEST_CASE("the waits of a client end when it disconnects, and leave room for another group's") {
  constexpr auto limit = groups::wait_table::limits{}.connection_waits_max;
  tenant_cluster c(1);
  // With a plain name, each wait would first look up the ID, and they could overtake each other.
  const auto exact = c.any().find_or_create_group("tenant:leaks").get().value().exact_name();
  c.create("tenant:quiet");
  auto remote = client_of(c);
  const auto seen = index_of(remote->group("tenant:quiet"));
  index_of(remote->group(exact));
  std::vector<std::future<result>> leaked(limit + 1);
  for (auto& each : leaked) each = remote->group(exact).query("", after(never));
  CHECK(leaked.back().get().error().code == error_code::overloaded);
  CHECK(remote->group(exact).propose("1", {patience}).get());

  auto waiting = remote->group("tenant:quiet").query("", after(seen));
  c.add("tenant:quiet", "1");
  CHECK(waiting.get());
  CHECK(leaked.front().get().error().code == error_code::overloaded);
  CHECK(waits_in(c, "tenant:leaks") == limit - 1);
  remote.reset();
  CHECK(eventually([&] { return waits_in(c, "tenant:leaks") == 0; }));
}

TEST_CASE("a wait that is cancelled also ends on the node that it was forwarded to") {
  tenant_cluster c(4);
  c.place();
  c.create("tenant:a");
  c.add("tenant:a", "1");
  const auto serves = [](node& n) {
    return groups::is_served(n.inside().groups->find("tenant:a"),
                             groups::group_entry::service::all);
  };
  // Neither the creation nor the write has waited for the third replica.
  for (const auto voter : c.voters_of("tenant:a")) {
    REQUIRE(eventually([&] { return serves(c.at(voter.value())); }));
  }
  std::size_t forwarded = 0;
  for (auto& [id, n] : c.nodes()) {
    std::promise<result> ended;
    const auto cancel = groups::wait_for_index(
        n->group("tenant:a"), "ann", {}, {1h, consistency::linearizable, never},
        [&ended](result r) { ended.set_value(std::move(r)); });
    const std::size_t places = serves(*n) ? 1 : 2;
    forwarded += places - 1;
    CHECK(eventually([&] { return waits_in(c, "tenant:a") == places; }));
    const auto began = std::chrono::steady_clock::now();
    cancel();
    CHECK(ended.get_future().get().error().reason == error_reason::unchanged);
    CHECK(eventually([&] { return waits_in(c, "tenant:a") == 0; }));
    CHECK(std::chrono::steady_clock::now() - began < 50s);  // a node holds another's for 60 s
  }
  CHECK(forwarded == 1);
}

TEST_CASE("a wait ends long before its timeout when its node has no leader") {
  const auto level = GENERATE(consistency::linearizable, consistency::local);
  const bool is_on_leader = GENERATE(false, true);
  cluster c(3, {"counter"}, [](node_options& o) { o.quiesce_after = 100ms; });
  const auto leader = c.await_leader().value();
  const auto kept = is_on_leader ? leader : c.a_follower().value();
  const auto handle = c.at(kept).group("counter");
  index_of(handle);
  auto waiting = handle.query("", {1h, level, never});
  CHECK(eventually([&] { return cluster::group_of(c.at(leader)).core.quiesced; }));
  for (const auto& [id, address] : c.members()) {
    if (id.value() != kept) c.stop(id);
  }
  REQUIRE(waiting.wait_for(patience) == std::future_status::ready);
  CHECK(waiting.get().error().code == error_code::no_leader);
  // A state that has passed the index needs no leader.
  CHECK(handle.query("", after({}, consistency::local)).get());
}

TEST_CASE("a node that finishes its requests ends the queries that wait") {
  cluster c(1);
  const auto handle = c.at(1).group("counter");
  auto waiting = handle.query("", after(raft::log_index{index_of(handle).value() + 1'000}));
  c.at(1).finish_requests(patience);
  CHECK(waiting.get().error().code == error_code::shutting_down);
}

}  // namespace
}  // namespace waiting_queries_test
