// A group's ID, which tells it from a later group of the same name.
#include <atomic>
#include <mutex>

#include "cluster/planning/group_changer.hpp"
#include "tests/node/tenant_cluster.hpp"
#include "troupe/caf.hpp"
#include "troupe/client.hpp"

namespace group_identity_test {
namespace {

using namespace troupe;
using namespace troupe::testing;

// Released programs may take these addresses, so the functions must not be overloaded.
static_assert(std::is_member_function_pointer_v<decltype(&node::add_kind)>);
static_assert(std::is_pointer_v<decltype(&add_actor_processor_kind)>);

/// What the factories and `erased` of all nodes have been given.
struct kind_calls {
  std::mutex guard;
  std::vector<group_context> made;
  std::vector<std::pair<raft::node_id, group_identity>> erased;

  bool was_erased(raft::node_id on, const group_identity& group) {
    const std::lock_guard lock(guard);
    return std::ranges::count(erased, std::pair(on, group)) > 0;
  }
};

void add_recorded_kind(cluster& c, raft::node_id id, kind_calls& calls, bool is_actor) {
  using actor = processor_actor<>;
  const auto make = [&calls](const group_context& made) {
    const std::lock_guard lock(calls.guard);
    calls.made.push_back(made);
    return std::make_shared<counter>();
  };
  const auto spawn = [make](actor::pointer self, const replica& own, const group_context& made) {
    return own.behavior(self, make(made));
  };
  auto kind = is_actor ? actor_kind<actor>("tenant", spawn) : kind_definition{"tenant", make};
  kind.erased = [&calls, id](const group_identity& group) {
    const std::lock_guard lock(calls.guard);
    calls.erased.emplace_back(id, group);
  };
  REQUIRE(c.at(id.value()).add(kind).code == error_code::ok);
}

std::unique_ptr<client> client_at(const cluster& c, std::uint64_t id) {
  client_options options;
  options.endpoints = {c.members().at(raft::node_id{id})};
  return client::connect(options).value();
}

TEST_CASE("of several creations of one name, exactly one has created the group") {
  tenant_cluster c(3);
  const auto remote = client_at(c, 3);
  std::vector<std::future<group_catalog::identified>> calls;
  for (int i = 0; i < 3; ++i) {
    calls.push_back(c.at(1).find_or_create_group("tenant:a"));
    calls.push_back(c.at(2).find_or_create_group("tenant:a"));
    calls.push_back(remote->find_or_create_group("tenant:a"));
  }
  CHECK(std::ranges::count_if(calls, [](auto& call) { return call.get().value().created; }) == 1);
  CHECK(remote->find_or_create_group("tenant:b").get().value().created);
  CHECK_FALSE(remote->find_group("tenant:b").get().value().created);
}

TEST_CASE("a taken name is rejected, except for the key that has created its group") {
  tenant_cluster c(3);
  const auto remote = client_at(c, 3);
  const auto first = remote->create_new_group("tenant:a", "first").get().value();
  const auto again = c.at(1).create_new_group("tenant:a", "first").get().value();
  CHECK((first.created && again.created && again == first));
  for (const char* key : {"second", ""}) {
    CHECK(remote->create_new_group("tenant:a", key).get().error().code ==
          error_code::duplicate_group);
  }
  c.remove("tenant:a");
  CHECK(remote->create_new_group("tenant:a", "").get().value().created);
  CHECK(remote->create_new_group("tenant:a", "first").get().error().code ==
        error_code::duplicate_group);
  c.remove("tenant:a");
  CHECK(remote->create_new_group("tenant:a", "first").get().value().id != first.id);
}

TEST_CASE("a removal waits for its first step, and an unknown outcome has the exact name") {
  tenant_cluster c(1);
  const auto made = c.at(1).find_or_create_group("tenant:a").get().value();
  c.at(1).inside().changer->precede_removals_with([](const auto& /*name*/, const auto& done) {
    done(error{error_code::no_leader, "not now", {}});
  });
  const auto why = c.at(1).catalog().remove_group("tenant:a", std::chrono::seconds{3}).get();
  CHECK(why.code == error_code::outcome_unknown);
  CHECK_THAT(why.message, Catch::Contains(made.exact_name()));
  CHECK(c.at(1).find_group("tenant:a").get().value() == made);
}

TEST_CASE("a client's removal and waiting query outlast their node, but not their group") {
  const auto has_begun = std::make_shared<std::atomic<bool>>(false);
  tenant_cluster c(3);
  c.create("tenant:a");
  const auto remote = client_at(c, 3);
  const auto wait_for = [&](std::uint64_t index) {
    return remote->group("tenant:a")
        .query("", {std::chrono::minutes{2}, consistency::local, raft::log_index{index}});
  };
  REQUIRE(wait_for(0).get());
  auto waiting = wait_for(1'000);
  c.at(3).inside().changer->precede_removals_with(
      [has_begun](const auto& /*name*/, const auto& /*done*/) { *has_begun = true; });
  auto removal = remote->remove_group("tenant:a", std::chrono::minutes{2});
  REQUIRE(eventually([&] { return has_begun->load(); }));

  c.stop(raft::node_id{3});
  c.remove("tenant:a");
  c.create("tenant:a");
  c.add("tenant:a", "5");
  c.restart(3);
  CHECK(removal.get().message.empty());
  CHECK(waiting.get().error().code == error_code::unknown_group);
  CHECK(c.sum_on(c.at(1), "tenant:a") == "5");
}

TEST_CASE("an exact name never reaches or removes a later group of that name") {
  tenant_cluster c(4);
  c.place();
  client_options options;
  options.endpoints = {c.members().at(raft::node_id{4})};
  const auto remote = client::connect(options).value();
  const auto first = remote->find_or_create_group("tenant:a").get().value();
  CHECK(c.at(2).find_or_create_group("tenant:a").get().value() == first);
  CHECK(text_of(remote->group(first.exact_name()).query("", {patience}).get()) == "0");
  REQUIRE(remote->remove_group(first.exact_name()).get().code == error_code::ok);
  CHECK(remote->find_group("tenant:a").get().error().code == error_code::unknown_group);

  const auto second = c.at(1).find_or_create_group("tenant:a").get().value();
  c.add("tenant:a", "5");
  CHECK(second.id != first.id);
  CHECK(remote->remove_group(first.exact_name()).get().code == error_code::unknown_group);
  CHECK(remote->find_group(first.exact_name()).get().error().code == error_code::unknown_group);
  CHECK(remote->create_group(first.exact_name()).get().code == error_code::invalid_argument);
  std::vector<group> handles{remote->group(first.exact_name())};
  for (auto& [id, n] : c.nodes()) handles.push_back(n->group(first.exact_name()));
  for (const auto& old : handles) {
    CHECK(old.propose("1").get().error().code == error_code::unknown_group);
    CHECK(old.query("").get().error().code == error_code::unknown_group);
    CHECK(text_of(old.sibling(second.exact_name()).query("", {patience}).get()) == "5");
  }
}

TEST_CASE("a factory gets its group, and a node that was down reports the erasure later") {
  const bool is_actor = GENERATE(false, true);
  kind_calls calls;
  cluster c(3);
  for (const auto& [id, address] : c.members()) add_recorded_kind(c, id, calls, is_actor);
  const auto made = c.at(1).find_or_create_group("tenant:a").get().value();
  const auto context = [&] {
    REQUIRE(eventually([&] {
      const std::lock_guard lock(calls.guard);
      return calls.made.size() >= 3;
    }));
    const std::lock_guard lock(calls.guard);
    return calls.made.front();
  }();
  CHECK(static_cast<const group_identity&>(context) == made);
  CHECK(context.group.name() == made.exact_name());
  CHECK(text_of(context.group.query("", {patience}).get()) == "0");

  const raft::node_id absent{3};
  c.stop(absent);
  CHECK_FALSE(calls.was_erased(absent, made));
  REQUIRE(c.at(1).catalog().remove_group("tenant:a").get().code == error_code::ok);
  c.start(absent);
  add_recorded_kind(c, absent, calls, is_actor);
  for (const auto& member : c.members()) {
    CHECK(eventually([&] { return calls.was_erased(member.first, made); }));
  }
  c.nodes().clear();
  CHECK(context.group.query("").get().error().code == error_code::shutting_down);
}

TEST_CASE("a processor without a name can only belong to a kind") {
  struct nameless : processor {
    reply apply(const command& /*c*/, state_batch& /*batch*/) override { return reply::ok(); }
    [[nodiscard]] reply query(std::string_view /*text*/,
                              const state_view& /*view*/) const override {
      return reply::ok();
    }
  };
  cluster c(1);
  CHECK(c.at(1).add(std::make_shared<nameless>()).code == error_code::invalid_argument);
}

}  // namespace
}  // namespace group_identity_test
