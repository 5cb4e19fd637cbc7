// Native clients' requests to a node that is shutting down.
#include "cluster_fixture.hpp"
#include "groups/client.hpp"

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

}  // namespace finish_requests_test
