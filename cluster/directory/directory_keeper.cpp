#include "cluster/directory/directory_keeper.hpp"

#include <algorithm>
#include <utility>

#include "actors/gather.hpp"
#include "cluster/directory/app_table.hpp"
#include "cluster/directory/level_check.hpp"
#include "cluster/directory/record_rules.hpp"
#include "cluster/placement/directory/tenant_apps.hpp"

namespace troupe::groups {
namespace {

constexpr std::size_t corrections_max = 2'048;
/// Comparing the records takes time in proportion to the groups, so more of them make it rarer.
constexpr std::chrono::microseconds pause_per_recorded_group{50};

node_source source_of(const placement::directory& state) {
  if (state.nodes.empty()) return node_source::unknown;
  return state.decides_members() ? node_source::directory_only : node_source::all_groups;
}

/// Such a node waits for its groups to converge.
bool has_leaving_node(const placement::directory& state) {
  return state.roles &&
         std::ranges::any_of(state.nodes, [](const auto& node) { return node.second.is_draining; });
}

}  // namespace

directory_keeper::directory_keeper(const cluster_parts& node, std::function<bool()> is_adding)
    : facts_(node.facts),
      groups_(node.groups),
      cluster_(node.cluster),
      apps_(node.apps),
      monitors_(node.monitors),
      is_adding_(std::move(is_adding)) {}

directory_keeper::~directory_keeper() {
  stop();
}

void directory_keeper::start(caf::actor_system& system) {
  subscription_ = cluster_->subscribe(
      [inbox = inbox_, cluster = cluster_, nodes = facts_->nodes](const directory_change& change) {
        // A change of leadership names nothing.
        bool is_relevant = change.is_reloaded || change.has_nodes_or_apps || change.groups.empty();
        cluster->read([&](const auto& state) {
          if (is_relevant) nodes->set_source(source_of(state));
          is_relevant = is_relevant || has_leaving_node(state);
        });
        if (is_relevant) inbox.post([](directory_events& events) { events.has_changes = true; });
      });
  loop_.start(system, [this](clock::time_point now) { return step(now); });
}

void directory_keeper::stop() {
  loop_.stop_and_wait();
}

clock::time_point directory_keeper::step(clock::time_point now) {
  receive(inbox_.take(), now);
  const auto& nodes = *facts_->nodes;
  placement::node_list unreachable;
  for (const auto& [id, outcome] : nodes.reaches(now)) {
    if (outcome > reach::responds) unreachable.push_back(id);
  }
  const inputs current{nodes.groups_version(), apps_->revision(), is_adding_(), unreachable,
                       may_take_over()};
  if (std::exchange(seen_, current) != current) is_dirty_ = true;
  if (is_dirty_ && in_flight_ == request::none && now >= retry_at_) {
    if (nodes.configuration_of(placement::directory_group).contains(facts_->self)) {
      correct_records(unreachable);
    }
    is_dirty_ = false;
    const auto recorded = std::ssize(groups_->all());
    retry_at_ = now + (pause_per_recorded_group * recorded);
  }
  const auto next = now + (facts_->tick * facts_->heartbeat_ticks);
  return is_dirty_ && now < retry_at_ ? std::min(next, retry_at_) : next;
}

void directory_keeper::receive(directory_events events, clock::time_point now) {
  is_dirty_ = is_dirty_ || events.has_changes || events.has_succeeded.has_value();
  if (const auto has_succeeded = events.has_succeeded) {
    has_caught_up_ = std::exchange(in_flight_, request::none) == request::read && *has_succeeded;
    if (!*has_succeeded) retry_at_ = now + timeout();
  }
}

bool directory_keeper::may_take_over() const {
  return directory_supports(*groups_, codec::feature::assigned_roles);
}

placement::node_description directory_keeper::describe_node() const {
  placement::node_description own{facts_->birth, facts_->zone, facts_->weight, {}};
  for (const auto& entry : groups_->all()) {
    if (entry->is_shard() || entry->is_stand_in() || entry->id() == placement::directory_group) {
      continue;
    }
    const auto versions = monitors_->declared(entry->id());
    own.supported[entry->name()] = {versions.lowest, versions.highest};
  }
  if (apps_->maker_of_worker_apps()) own.supported[placement::worker_host_name] = {1, 1};
  for (const auto& app : apps_->all()) {
    if (app->registration != 0) continue;
    own.supported[app->name] = app->versions;
    own.shard_counts[app->name] = app->shard_count;
    if (app->has_tenants()) own.supported[placement::tenant_app_mark(app->name)] = {1, 1};
  }
  return own;
}

void directory_keeper::correct_records(const placement::node_list& unreachable) {
  const auto& nodes = *facts_->nodes;
  const auto term = cluster_->leading_term();
  actual_groups actual{{},
                       [&](raft::group_id id) { return nodes.configuration_of(id); },
                       [&](raft::group_id id) { return nodes.founding_of(id).is_founded; },
                       unreachable,
                       may_take_over()};
  for (const auto& entry : term ? groups_->all() : std::vector<group_entry_ptr>{}) {
    if (!entry->is_shard()) actual.plain.emplace(entry->id(), entry->name());
  }
  // In this order: once the program has finished adding, the description is complete.
  const bool is_adding = is_adding_();
  const auto own = describe_node();
  std::vector<placement::command> commands;
  cluster_->read([&](const placement::directory& state) {
    if (term) commands = corrections(state, actual, corrections_max - 1);
    if (auto update = registration(state, facts_->self, own, is_adding)) {
      commands.emplace_back(*std::move(update));
    }
  });

  const bool is_current = std::exchange(has_caught_up_, false);
  if (commands.empty()) return;
  const actors::gather<bool> all(
      [inbox = inbox_](bool has_failed) {
        inbox.post([=](directory_events& events) { events.has_succeeded = !has_failed; });
      },
      false);
  const auto note = [all](const error& why) {
    if (why.code != error_code::ok) all.update([](bool& has_failed) { has_failed = true; });
  };
  in_flight_ = is_current ? request::corrections : request::read;
  if (!is_current) return cluster_->catch_up(note);
  for (const auto& command : commands) {
    cluster_->propose(command, term, [note](const directory_result& r) { note(r.why); });
  }
}

}  // namespace troupe::groups
