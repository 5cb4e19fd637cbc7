// The queries that an FSM caller holds, by index and by deadline.
#include "actors/applying/parked_queries.hpp"

#include <catch2/catch.hpp>

namespace parked_queries_test {

using namespace troupe;
using namespace std::chrono_literals;

struct leaving_caller final : actors::promise {
  explicit leaving_caller(std::function<void()>& handle)
      : promise([](const result&) {}, error{error_code::no_leader, "dropped", {}}), leave(handle) {}
  void on_abandoned(const std::function<void()>& notify) override { leave = notify; }
  std::function<void()>& leave;
};

TEST_CASE("a parked query leaves once: when it is ready, late or abandoned") {
  const actors::clock::time_point start{};
  actors::parked_queries parked;
  int notices = 0;
  parked.on_abandoned([&notices] { ++notices; });
  std::map<std::string, std::function<void()>> leave;
  const auto add = [&](const std::string& name, std::uint64_t index, std::chrono::seconds time) {
    parked.add(raft::log_index{index},
               {raft::bytes(name), start + time, std::make_shared<leaving_caller>(leave[name])});
  };
  add("second", 5, 9s);
  add("third", 5, 1s);
  add("first", 4, 8s);
  add("gone", 4, 2s);
  add("late", 7, 3s);
  add("kept", 6, 7s);

  const auto ready = parked.take_ready(raft::log_index{4});
  CHECK(ready.size() == 2);
  leave["gone"]();
  leave["third"]();
  CHECK(notices == 1);
  parked.drop_abandoned();
  CHECK(parked.first_deadline() == start + 3s);

  const auto late = parked.take_late(start + 3s);
  REQUIRE(late.size() == 1);
  CHECK(late[0].needed == raft::log_index{7});
  parked.drop_if([](const auto& query) { return query.request.view() == "second"; });
  CHECK(parked.first_needed() == raft::log_index{6});
  leave["kept"]();
  CHECK(notices == 2);
  parked.drop_abandoned();
  CHECK(parked.empty());
}

}  // namespace parked_queries_test
