// Native clients' requests to a node that is starting or shutting down.
#include "cluster/directory/cluster_directory.hpp"
#include "cluster_fixture.hpp"
#include "node/missing_app.hpp"
#include "troupe/client.hpp"

namespace finish_requests_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

/// Applies nothing until it is released.
class gated : public counter {
 public:
  explicit gated(std::shared_future<void> open) : counter("gated"), open_(std::move(open)) {}
  [[nodiscard]] bool may_block() const override { return true; }
  reply apply(const command& c, persistence::state_batch& batch) override {
    open_.wait();
    return counter::apply(c, batch);
  }

 private:
  std::shared_future<void> open_;
};

}  // namespace

TEST_CASE("a stopping node rejects new requests and completes accepted ones") {
  cluster c(1);
  std::promise<void> gate;
  auto& node = c.at(1);
  REQUIRE(node.add(std::make_shared<gated>(gate.get_future().share())).code == error_code::ok);
  c.await_leader("gated");
  client_options o;
  o.endpoints = {c.members().begin()->second};
  const auto client = client::connect(o);
  REQUIRE(client);
  propose_options patient;
  patient.timeout = patience;
  auto taken = (*client)->group("gated").propose("7", patient);
  const auto& entry = node.inside().groups->find("gated");
  REQUIRE(eventually([&] { return entry->waiting() == 1; }));

  auto finished = std::async(std::launch::async, [&] { node.finish_requests(patience); });
  propose_options brief;
  brief.timeout = std::chrono::milliseconds(300);
  REQUIRE(eventually([&] {
    const auto refused = (*client)->group("counter").propose("1", brief).get();
    return !refused && refused.error().code == error_code::no_leader;
  }));
  CHECK(finished.wait_for(std::chrono::seconds(0)) == std::future_status::timeout);
  gate.set_value();
  CHECK(text_of(taken.get()) == "7");
  CHECK(finished.wait_for(patience) == std::future_status::ready);
}

TEST_CASE("a starting node does not deny a group that its program has yet to add") {
  cluster c(1, {});
  REQUIRE(c.at(1).add(std::make_shared<counter>()).code == error_code::ok);
  c.at(1).finish_adding();
  c.await_leader();
  REQUIRE(eventually([&] { return c.at(1).inside().cluster->route("counter").has_value(); }));
  c.stop(raft::node_id{1});
  c.start(raft::node_id{1});
  client_options o;
  o.endpoints = {c.members().begin()->second};
  const auto client = client::connect(o);
  REQUIRE(client);
  const auto ask = [&](const std::string& group, std::chrono::milliseconds timeout) {
    const auto r = (*client)->group(group).query("", {timeout}).get();
    return r ? error_code::ok : r.error().code;
  };
  CHECK(is_retriable(ask("counter", std::chrono::milliseconds{500})));
  REQUIRE(c.at(1).add(std::make_shared<counter>()).code == error_code::ok);
  c.at(1).finish_adding();
  CHECK(ask("counter", patience) == error_code::ok);
  CHECK(ask("other", patience) == error_code::unknown_group);
}

TEST_CASE("only a node that has started denies an app without reading the directory") {
  cluster c(1, {"counter"});
  const auto code = [&] { return groups::explain_missing_app_locally(c.at(1), "shop").code; };
  CHECK(code() == error_code::no_leader);
  c.at(1).finish_adding();
  CHECK(eventually([&] { return code() == error_code::unknown_group; }));
}

}  // namespace finish_requests_test
