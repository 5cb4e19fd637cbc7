// Processors that get the cluster's time, and a call at their deadlines.
#include "actors/system_clock.hpp"
#include "tests/node/cluster_fixture.hpp"
#include "troupe/caf.hpp"
#include "troupe/session.hpp"

namespace timed_test {
namespace {

using namespace troupe;
using namespace troupe::testing;
using namespace std::chrono_literals;

/// A command sets the alarm that many ms ahead, and returns the time. A query returns how long
/// after its deadline the alarm has rung, or nothing.
struct alarm_clock : processor, timed {
  [[nodiscard]] std::string group() const override { return "alarm"; }
  reply apply(const command& c, state_batch& batch) override {
    const auto now_ms = c.time.time_since_epoch().count();
    batch.put("due", std::to_string(now_ms + std::stoll(std::string(c.data.view()))));
    batch.erase("late");
    return reply::ok(std::to_string(now_ms));
  }
  [[nodiscard]] std::optional<time_point> next_due(const state_view& view) const override {
    const auto due = view.get("due");
    return due ? std::optional(time_point(1ms * std::stoll(*due))) : std::nullopt;
  }
  void expire(const command& c, state_batch& batch) override {
    const auto due = next_due(batch);
    if (!due || *due > c.time) return;
    batch.put("late", std::to_string((c.time - *due).count()));
    batch.erase("due");
  }
  [[nodiscard]] reply query(std::string_view /*request*/, const state_view& view) const override {
    return reply::ok(view.get("late").value_or(""));
  }
};

/// An actor that handles the messages of processor_protocol itself.
processor_protocol::actor::behavior_type own_alarm_actor() {
  using protocol = processor_protocol;
  const auto alarm = std::make_shared<alarm_clock>();
  const auto apply = [alarm](const command& c, state_batch& batch) {
    if (!c.is_expiry) return alarm->apply(c, batch);
    alarm->expire(c, batch);
    return reply::ok();
  };
  return {[alarm, apply](const protocol::apply_batch& batch) {
            protocol::apply_done done;
            const auto write = batch.data->begin();
            for (const auto& c : batch.commands) {
              done.replies.push_back(protocol::apply_command(c, *write, apply));
            }
            done.status = write->commit(batch.change_at(batch.commands.size()));
            done.applied = batch.last;
            if (batch.wants_next_due) done.next_due = alarm->next_due(*batch.data->view());
            return done;
          },
          [alarm](protocol::query_job& job) {
            for (auto& query : job.queries) {
              const raft::bytes text(alarm->query({}, *job.data->view()).data);
              query.done->answer(response{text, {}, {}});
            }
          },
          [](const protocol::leadership&) {}};
}

enum class form : std::uint8_t { object, in_actor, own_actor };

void add_alarm(node& to, form wanted = form::object) {
  using actor = processor_actor<>;
  const auto make = [](actor::pointer self, const replica& own) {
    return own.behavior(self, std::make_shared<alarm_clock>());
  };
  const auto spawn = [](caf::actor_system& system, const auto& data) {
    processor_protocol::keep_time(*data);
    return system.spawn(own_alarm_actor);
  };
  error why;
  if (wanted == form::object) why = to.add(std::make_shared<alarm_clock>());
  if (wanted == form::in_actor) why = add_actor<actor>(to, "alarm", make);
  if (wanted == form::own_actor) why = add_actor_processor(to, "alarm", spawn);
  REQUIRE(why.code == error_code::ok);
}

/// With a local query, which wakes no group.
bool has_rung(node& on, raft::log_index set_at) {
  for (auto after = set_at;;) {
    const auto read = on.group("alarm").query("", {patience, consistency::local, after}).get();
    if (!read || !read->data.view().empty()) return read.has_value();
    after = read->index;
  }
}

response set_alarm(node& on, std::chrono::milliseconds ahead) {
  const auto own = session::open(on.group("alarm"), {.timeout = patience}).get().value();
  return own.propose(std::to_string(ahead.count()), {patience}).get().value();
}

TEST_CASE("a timed processor gets the time, and its deadline wakes its quiescent group") {
  const auto wanted = GENERATE(form::object, form::in_actor, form::own_actor);
  cluster c(3, {}, [](node_options& o) { o.quiesce_after = 100ms; });
  for (auto& [id, n] : c.nodes()) add_alarm(*n, wanted);
  auto& follower = c.at(c.a_follower("alarm").value());

  const auto before_ms = system_now_ms();
  const auto far = set_alarm(follower, 24h);
  const auto time_ms = std::stoull(std::string(far.data.view()));
  CHECK(time_ms + 2'000 >= before_ms);  // the error of a clock sample
  CHECK(time_ms <= system_now_ms() + 2'000);
  CHECK(eventually([&] { return cluster::group_of(follower, "alarm").core.quiesced; }));

  const auto near = set_alarm(follower, 1500ms);
  for (auto& [id, n] : c.nodes()) CHECK(has_rung(*n, near.index));
  CHECK(eventually([&] { return cluster::same_content(c.at(1), c.at(2), "alarm"); }));
}

TEST_CASE("a deadline outlasts its leader, and a restart of all nodes") {
  const bool stops_all = GENERATE(false, true);
  cluster c(3, {});
  for (auto& [id, n] : c.nodes()) add_alarm(*n);
  const auto set = set_alarm(c.at(1), 2s);
  c.stop(c.await_leader("alarm"));
  if (stops_all) {
    c.nodes().clear();
    for (const auto& [id, address] : c.members()) c.start(id);
    for (auto& [id, n] : c.nodes()) add_alarm(*n);
  }
  for (auto& [id, n] : c.nodes()) CHECK(has_rung(*n, set.index));
}

}  // namespace
}  // namespace timed_test
