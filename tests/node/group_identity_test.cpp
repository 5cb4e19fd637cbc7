// A group's ID, which tells it from a later group of the same name.
#include <mutex>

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
