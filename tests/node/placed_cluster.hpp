// placed_cluster: real nodes in one process with an app of counting shards, and placement enabled.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "cluster/directory/app_table.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster_fixture.hpp"
#include "groups/processing/processor_host.hpp"

namespace troupe::testing {

class placed_cluster : public cluster {
 public:
  using gate_maker = std::function<std::shared_ptr<groups::request_gate>(raft::node_id)>;
  struct settings {
    std::uint64_t nodes = 4;
    std::uint32_t shards = 1;
    std::uint64_t repair_after_ms = 300'000;
    tuning tune{};
    gate_maker make_gate{};
  };

  /// Returns with placement paused, and every shard on nodes 1, 2 and 3.
  explicit placed_cluster(settings given)
      : cluster(given.nodes, {"counter"}, given.tune), settings_(std::move(given)) {
    for (const auto& [id, address] : members()) add_app(id);
    REQUIRE(eventually([&] {
      const auto state = directory();
      return state.apps.contains(app) && state.group_ids.contains("counter");
    }));
    command(placement::enable_placement{3, settings_.repair_after_ms});
    command(placement::set_paused{true});
    for (const auto& name : shards()) move(name, ids({1, 2, 3}));
    for (const auto& name : shards()) await_placement(name, ids({1, 2, 3}));
  }

  static constexpr const char* app = "shop";

  static placement::node_list ids(std::initializer_list<std::uint64_t> numbers) {
    placement::node_list list;
    for (const auto n : numbers) list = placement::with(std::move(list), raft::node_id{n});
    return list;
  }
  [[nodiscard]] std::vector<std::string> shards() const {
    std::vector<std::string> names;
    names.reserve(settings_.shards);
    for (std::uint32_t i = 0; i < settings_.shards; ++i) {
      names.push_back(codec::shard_group_name(app, i, settings_.shards));
    }
    return names;
  }

  void restart(raft::node_id id) {
    start(id);
    add_app(id);
  }
  /// Of the app on nodes that start from now on.
  placement::version_range versions{1, 1};

  /// With everything that was committed before the call.
  placement::directory directory() {
    const auto view = any_view();
    REQUIRE(eventually([&] {
      const auto done = std::make_shared<std::promise<error>>();
      view->catch_up([done](error why) { done->set_value(std::move(why)); });
      return done->get_future().get().code == error_code::ok;
    }));
    return *view->snapshot();
  }
  placement::group_record record(const std::string& name) {
    const auto state = directory();
    return state.groups.at(state.group_ids.at(name));
  }

  groups::directory_result propose(const placement::command& asked) {
    const auto done = std::make_shared<std::promise<groups::directory_result>>();
    any_view()->propose(asked, std::nullopt, [done](auto r) { done->set_value(std::move(r)); });
    return done->get_future().get();
  }
  /// For commands that may be repeated if the directory's leader changes.
  void command(const placement::command& asked) {
    REQUIRE(eventually([&] { return propose(asked).why.code == error_code::ok; }));
  }
  /// Waits until the directory accepts it: the target may still be deleting an earlier replica.
  void move(const std::string& name, const placement::node_list& voters) {
    REQUIRE(eventually([&] {
      const auto now = record(name);
      if (now.desired.voters == voters) return true;
      return propose(placement::move_group{now.id, now.generation, voters}).why.code ==
             error_code::ok;
    }));
  }

  void await_converged(const std::string& name) {
    REQUIRE(eventually([&] { return record(name).is_converged; }));
  }
  void await_voters(const std::string& name, const placement::node_list& voters) {
    REQUIRE(eventually([&] {
      const auto now = record(name);
      return now.desired.voters == voters && now.is_converged;
    }));
  }
  /// Until exactly these nodes have a replica of the shard, and all of them vote.
  void await_placement(const std::string& name, const placement::node_list& voters) {
    const auto wanted = raft::make_configuration(voters);
    INFO(name);
    REQUIRE(eventually([&] {
      const auto now = record(name);
      return now.desired == wanted && now.is_converged && now.retiring.empty();
    }));
    for (auto& [id, running] : nodes()) {
      INFO("node " << to_string(id));
      auto& n = *running;
      if (wanted.contains(id)) {
        REQUIRE(eventually([&] { return group_of(n, name).core.peers == wanted; }));
      } else {
        REQUIRE_FALSE(n.inside().groups->find(name));
      }
    }
  }

  void let_lead(const std::string& name, raft::node_id id) {
    auto& n = *nodes().at(id);
    REQUIRE(eventually([&] {
      const auto done = std::make_shared<std::promise<void>>();
      n.inside().backend->transfer(name, to_string(id), std::chrono::seconds{1},
                                   [done](const result&) { done->set_value(); });
      done->get_future().get();
      return status_on(id, name).core.soft.role == raft::role::leader;
    }));
  }
  /// Also of the directory, which a node's status leaves out.
  group_status status_on(raft::node_id id, const std::string& name) {
    const auto entry = nodes().at(id)->inside().groups->find(name);
    const auto member = entry ? entry->actor() : std::nullopt;
    if (!member) return {};
    auto told = std::make_shared<std::promise<group_status>>();
    auto answer = told->get_future();
    actors::send(*member, groups::status_request{
                              std::make_shared<std::function<void(group_status, std::string)>>(
                                  [told = std::move(told)](group_status s, const std::string&) {
                                    told->set_value(std::move(s));
                                  })});
    try {
      return answer.get();
    } catch (const std::future_error&) {
      return {};  // the replica has restarted
    }
  }

  void add_app(raft::node_id id, const std::string& app_name = app) {
    auto& inside = nodes().at(id)->inside();
    auto make_replica = [id, app_name, count = settings_.shards, queries = inside.queries,
                         make_gate = settings_.make_gate](std::uint32_t shard,
                                                          raft::group_id group) {
      const auto name = codec::shard_group_name(app_name, shard, count);
      groups::group_spec spec{name, group,
                              groups::host_maker(std::make_shared<counter>(name), queries)};
      if (make_gate) spec.gate = make_gate(id);
      return spec;
    };
    const auto added =
        inside.add_app({app_name, settings_.shards, versions, make_replica, nullptr});
    REQUIRE(added.code == error_code::ok);
  }

 private:
  std::shared_ptr<groups::cluster_directory> any_view() {
    return nodes().begin()->second->inside().cluster;
  }

  settings settings_;
};

}  // namespace troupe::testing
