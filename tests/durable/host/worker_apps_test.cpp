// The life cycle of worker apps, on real nodes in one process.
#include "node/worker_apps.hpp"

#include <algorithm>
#include <future>
#include <vector>

#include "cluster/placement/format/entries.hpp"
#include "durable/host/hosted_app.hpp"
#include "tests/node/placed_cluster.hpp"

namespace worker_apps_test {

using namespace troupe;
using groups::registration_result;
using raft::node_id;
using testing::eventually;

std::future<registration_result> begin_registering(node& on, groups::worker_app_request wanted) {
  const auto done = std::make_shared<std::promise<registration_result>>();
  groups::register_worker_app(on, std::move(wanted), [done](const auto& r) { done->set_value(r); });
  return done->get_future();
}

/// Repeats the request until its result is final, as a worker does.
registration_result registered(node& on, const groups::worker_app_request& wanted) {
  registration_result last = std::uint64_t{0};
  REQUIRE(eventually([&] {
    last = begin_registering(on, wanted).get();
    const auto code = last ? error_code::ok : last.error().code;
    return code == error_code::ok || code == error_code::refused ||
           code == error_code::invalid_argument || code == error_code::unknown_group;
  }));
  return last;
}

error_code code_of(const registration_result& r) {
  return r ? error_code::ok : r.error().code;
}

bool runs(node& on, const std::string& group, std::uint64_t id) {
  const auto entry = on.inside().groups->find(group);
  return entry && entry->id().value() == id;
}

bool stores(node& on, std::uint64_t id) {
  const auto record = on.inside().log->replica(raft::group_id{id});
  return record && record->created;
}

/// Three nodes with placement running.
class worker_hosts : public testing::placed_cluster {
 public:
  worker_hosts() : placed_cluster({.nodes = 3}) {
    for (auto& [id, n] : nodes()) durable::host_worker_apps(*n);
    REQUIRE(eventually([&] {
      return std::ranges::all_of(directory().nodes, [](const auto& n) {
        return n.second.supports(placement::worker_host_name, 1);
      });
    }));
    command(placement::set_paused{false});
  }
};

TEST_CASE("registrations that race create one worker app, and conflicting ones are rejected") {
  worker_hosts c;
  std::vector<std::future<registration_result>> racing;
  for (auto& [id, n] : c.nodes()) racing.push_back(begin_registering(*n, {"theatre", 2}));
  const auto id = registered(c.at(1), {"theatre", 2});
  REQUIRE(id);
  REQUIRE(durable::find_app(c.at(1), "theatre"));
  CHECK(durable::find_app(c.at(1), "theatre")->definition().has_workers);
  for (auto& each : racing) {
    if (const auto r = each.get()) CHECK(*r == *id);
  }
  for (auto& each : c.nodes()) {
    CHECK(eventually([&] { return runs(*each.second, "theatre:0", *id); }));
  }
  c.await_converged("theatre:1");

  CHECK(code_of(registered(c.at(2), {"theatre", 4})) == error_code::refused);
  CHECK(code_of(registered(c.at(2), {"shop", 1})) == error_code::refused);
  CHECK(code_of(registered(c.at(2), {"counter", 2})) == error_code::refused);
  CHECK(code_of(registered(c.at(2), {"a:b", 1})) == error_code::invalid_argument);
  CHECK(code_of(registered(c.at(2), {"odd", 3})) == error_code::invalid_argument);
  CHECK(c.at(2).add(std::make_shared<testing::counter>("theatre")).code ==
        error_code::duplicate_group);

  c.stop(node_id{3});
  c.restart(node_id{3});
  durable::host_worker_apps(c.at(3));
  CHECK(durable::find_app(c.at(3), "theatre"));
  c.at(3).finish_adding();
  CHECK(c.at(3).inside().stored->unregistered().empty());
  CHECK(eventually([&] { return runs(c.at(3), "theatre:0", *id); }));
}

TEST_CASE("a removed worker app returns only for a new worker, and without its old replicas") {
  worker_hosts c;
  const auto old = registered(c.at(1), {"theatre", 1});
  REQUIRE(old);
  REQUIRE(eventually([&] { return runs(c.at(3), "theatre", *old); }));
  c.stop(node_id{3});
  c.command(placement::remove_app{"theatre"});
  REQUIRE(eventually([&] { return !durable::find_app(c.at(1), "theatre"); }));
  CHECK(code_of(registered(c.at(1), {"theatre", 1, *old})) == error_code::unknown_group);

  const auto fresh = registered(c.at(1), {"theatre", 2});
  REQUIRE(fresh);
  CHECK(*fresh != *old);
  CHECK_FALSE(stores(c.at(1), *old));
  c.restart(node_id{3});
  durable::host_worker_apps(c.at(3));
  CHECK(eventually([&] { return !stores(c.at(3), *old); }));
  CHECK(eventually([&] {
    const auto app = durable::find_app(c.at(3), "theatre");
    return app && app->shard_count() == 2;
  }));
}

TEST_CASE("a worker app adds one value to its directory entries") {
  using namespace std::string_literals;
  const placement::create_app created{"a", 1, {{raft::group_id{7}, {node_id{1}}}}, true};
  const placement::adopt_group adopted{raft::group_id{7}, "a", {}, {{"a", 1, 1, 7}}};
  const auto bytes = placement::encode_entry(0, created);
  CHECK(bytes == "\x96\x00\x04\xa1\x61\x01\x91\x92\x07\x91\x01\xc3"s);
  CHECK(std::get<placement::create_app>(placement::decode_entry(bytes)->command).has_workers);
  const auto adoption = placement::encode_entry(0, adopted);
  CHECK(adoption.ends_with("\x91\x94\xa1\x61\x01\x01\x07"));
  CHECK(std::get<placement::adopt_group>(placement::decode_entry(adoption)->command).app ==
        adopted.app);
}

}  // namespace worker_apps_test
