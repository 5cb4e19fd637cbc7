// A C++ client calls an actor whose handlers run in a worker. The test itself is that worker.
#include <future>

#include "durable/host/hosted_app.hpp"
#include "durable/host/worker_host.hpp"
#include "node/worker_apps.hpp"
#include "tests/node/cluster_fixture.hpp"
#include "troupe/actor.hpp"
#include "troupe/client.hpp"

namespace worker_calls_test {

using namespace troupe;
using testing::eventually;
using testing::patience;

struct add {
  std::int64_t by = 0;
  TROUPE_FIELDS(add, by)
};

struct show {
  TROUPE_FIELDS(show)
};

/// Only describes the worker's type to the client.
struct tally {
  TROUPE_FIELDS(tally)
  using api = list<add, show>;
  std::int64_t on(context&, add);
  [[nodiscard]] std::int64_t on(const context&, show) const;
};

constexpr std::string_view described = R"({"actors":{"tally":{"handlers":{
  "add":{"kind":"api","params":{"by":{"type":"int64"}},"result":"int64"},
  "show":{"kind":"query","result":"int64"}}}}})";

template <class Result, class Start>
Result awaited(const Start& start) {
  const auto done = std::make_shared<std::promise<Result>>();
  start([done](Result r) { done->set_value(std::move(r)); });
  return done->get_future().get();
}

class test_worker {
 public:
  explicit test_worker(node& on)
      : app_(std::make_shared<durable::registration>(
            durable::parse_registration("tallies", described).value())) {
    REQUIRE(eventually([&] {
      return awaited<groups::registration_result>(
                 [&](const auto& done) { groups::register_worker_app(on, {"tallies", 1}, done); })
          .has_value();
    }));
    host_ = durable::find_app(on, "tallies")->workers();
    REQUIRE(eventually([&] {
      return awaited<durable::enrolment_outcome>([&](const auto& done) {
               host_->enroll(app_, {}, done);
             }).failure.code == error_code::ok;
    }));
  }

  durable::turn take() {
    std::vector<durable::turn> turns;
    REQUIRE(eventually([&] {
      turns = exchange({.worker = "w", .app = app_, .capacity = 1, .wait_ms = 1000}).turns;
      return !turns.empty();
    }));
    return turns.front();
  }

  void finish(const durable::turn& taken, std::int64_t value) {
    const durable::item_result given{.value = durable::encode_value(value)};
    exchange({"w", app_, {{taken.node, taken.is_query(), {taken.basis, taken.lease, {given}}}}});
  }

 private:
  durable::exchange_reply exchange(const durable::worker_exchange& request) {
    return awaited<raft::expected<durable::exchange_reply, error>>(
               [&](const auto& done) { host_->exchange(request, done); })
        .value();
  }

  durable::registration_ptr app_;
  std::shared_ptr<durable::worker_host> host_;
};

TEST_CASE("a C++ client gets a worker's result, and never a pending reply") {
  testing::cluster nodes(3, {"counter"});
  client_options options;
  for (auto& [id, n] : nodes.nodes()) {
    durable::host_worker_apps(*n);
    options.endpoints.push_back(nodes.members().at(id));
  }
  test_worker worker(nodes.at(1));
  const auto connected = *client::connect(options);
  const ref<tally> actor(*connected, "tallies", "a");

  auto called = actor.call(add{2}, {"once", patience});
  const auto taken = worker.take();
  CHECK(durable::decode_value<add>(taken.items.at(0).payload).value().by == 2);
  auto early = actor.call(add{2}, {"once", std::chrono::milliseconds(100)});
  CHECK(early.get().error().code == error_code::outcome_unknown);
  CHECK(called.wait_for(std::chrono::seconds(0)) == std::future_status::timeout);
  worker.finish(taken, 7);
  CHECK(called.get().value() == 7);
  CHECK(actor.call(add{2}, {"once", patience}).get().value() == 7);

  auto without_key = actor.call(add{3}, {.timeout = patience});
  worker.finish(worker.take(), 8);
  CHECK(without_key.get().value() == 8);

  auto queried = actor.call(show{}, {.timeout = patience});
  worker.finish(worker.take(), 9);
  CHECK(queried.get().value() == 9);
}

TEST_CASE("calls that wait for a worker leave room for its turns and results") {
  constexpr std::uint32_t requests_max = 8;
  testing::cluster nodes(1, {"counter"}, [](node_options& o) { o.requests_max = requests_max; });
  auto& only = nodes.at(1);
  durable::host_worker_apps(only);
  test_worker worker(only);
  const auto group = only.inside().groups->find("tallies");
  std::vector<std::future<result>> calls;
  REQUIRE(eventually([&] {
    const durable::call_command call{{"tally", "a"}, "add", durable::encode_value(add{1})};
    calls.push_back(only.group("tallies").propose(encode(call), {patience, {}}));
    return group->waiting() == requests_max;
  }));
  worker.finish(worker.take(), 1);
  CHECK(calls.front().get());
}

}  // namespace worker_calls_test
