// The threads on which a node makes the reports that other nodes ask for.
#include <future>
#include <thread>

#include "durable/host/local_replicas.hpp"
#include "groups/requests/served_aside.hpp"
#include "node/node_internals.hpp"
#include "tests/durable/shard/tenant_app.hpp"
#include "tests/node/cluster_fixture.hpp"

namespace troupe::durable::tenant_test {

TEST_CASE("the report of all tenants is not made on the thread that got the request", "[tenants]") {
  troupe::testing::cluster c(1, {}, {});
  REQUIRE(c.at(1).add(purse()).code == error_code::ok);
  c.at(1).finish_adding();
  const auto replied = std::make_shared<std::promise<std::pair<std::thread::id, result>>>();
  c.at(1).inside().others->answer(
      std::string(app_part), raft::bytes(std::string("purse")),
      [replied](result r) { replied->set_value({std::this_thread::get_id(), std::move(r)}); });
  const auto [thread, report] = replied->get_future().get();
  CHECK(thread != std::this_thread::get_id());
  CHECK(decode_reports(report.value().data.view()).value().empty());  // it leads no tenant
}

TEST_CASE("a slow report blocks no caller, and only so many wait for it", "[tenants]") {
  troupe::testing::cluster c(1, {}, {});
  const auto begun = std::make_shared<std::promise<void>>();
  std::promise<void> release;
  const auto serve = groups::served_aside(c.at(1).inside().system(),
                                          [begun, released = release.get_future().share()](
                                              const raft::bytes& request, const completion& done) {
                                            if (request.view() == "first") begun->set_value();
                                            released.wait();
                                            done(response{});
                                          });
  std::vector<std::future<error_code>> codes;
  const auto ask = [&](const std::string& request) {
    const auto code = std::make_shared<std::promise<error_code>>();
    codes.push_back(code->get_future());
    serve(raft::bytes(request),
          [code](const result& r) { code->set_value(r ? error_code::ok : r.error().code); });
  };
  ask("first");
  begun->get_future().wait();
  for (std::size_t n = 0; n <= groups::requests_aside_max; ++n) ask("later");
  release.set_value();
  CHECK(codes.back().get() == error_code::overloaded);
  codes.pop_back();
  for (auto& code : codes) CHECK(code.get() == error_code::ok);
  ask("again");
  CHECK(codes.back().get() == error_code::ok);
}

}  // namespace troupe::durable::tenant_test
