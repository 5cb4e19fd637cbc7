#include "nacos/naming/lasting_actor.hpp"

#include "nacos/naming/messages.hpp"
#include "tests/actors/actor_fixture.hpp"

namespace lasting_actor_test {

using namespace troupe;
using namespace troupe::testing;

namespace {

using namespace naming;

struct lasting_rig {
  test_system t{[](caf::actor_system_config& c) {
    troupe::groups::register_messages(c);
    troupe::naming::register_messages(c);
  }};
  std::vector<pusher_actor> spawned;
  std::size_t told = 0;
  std::shared_ptr<lasting_actor<pusher_actor>> actor =
      std::make_shared<lasting_actor<pusher_actor>>("sample", [this] {
        return spawned.emplace_back(t.system->spawn([this]() -> pusher_actor::behavior_type {
          return {[this](look_again) { ++told; }, [](actors::woken) {}};
        }));
      });

  ~lasting_rig() {
    actor->stop();
    t.run();
  }
};

}  // namespace

TEST_CASE("a lasting actor that exits is restarted and receives later messages") {
  lasting_rig r;
  r.actor->start();
  test_system::end(r.spawned[0]);
  r.t.run();
  REQUIRE(r.spawned.size() == 2);
  r.actor->tell(look_again{});
  r.t.run();
  CHECK(r.told == 1);
}

TEST_CASE("a lasting actor that was stopped is not restarted") {
  lasting_rig r;
  r.actor->start();
  r.actor->stop();
  r.t.run();
  CHECK(ended(r.t, r.spawned[0]));
  r.actor->start();
  r.actor->tell(look_again{});
  r.t.run();
  CHECK(r.spawned.size() == 1);
  CHECK(r.told == 0);
}

}  // namespace lasting_actor_test
