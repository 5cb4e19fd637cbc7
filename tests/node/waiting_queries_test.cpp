// Queries that wait until the state has passed an index.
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
    CHECK(each.query("", {1s, level, far}).get().error().code == error_code::read_timed_out);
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

TEST_CASE("10,000 waiting queries let their group quiesce and write, and one more is rejected") {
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

  const auto why = handle.query("", after(far, level)).get().error();
  CHECK(why.code == error_code::overloaded);
  CHECK_THAT(why.message, Catch::Contains("10,000 queries"));
  CHECK(eventually([&] { return cluster::group_of(leader).core.quiesced; }));
  CHECK(handle.query("").get());

  while (handle.propose("1", {patience}).get().value().index <= far) {
  }
  CHECK(std::ranges::all_of(waiting, [&](auto& each) { return each.get().value().index > far; }));
  CHECK(handle.query("", after(far, level)).get());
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
