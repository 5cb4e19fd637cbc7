#include "cluster/directory/directory_keeper.hpp"

#include <algorithm>
#include <utility>

#include "actors/callback.hpp"
#include "actors/contained.hpp"
#include "cluster/directory/record_rules.hpp"
#include "groups/tables/app_table.hpp"
#include "persistence/thread_name.hpp"

namespace troupe::groups {
namespace {

constexpr std::size_t corrections_max = 256;
constexpr std::chrono::seconds member_change_timeout{5};

node_source source_of(const placement::directory& state) {
  if (state.nodes.empty()) return node_source::unknown;
  return state.mode == placement::placement_mode::disabled ? node_source::all_groups
                                                           : node_source::directory_only;
}

}  // namespace

directory_keeper::directory_keeper(const node_parts& node, std::shared_ptr<local_backend> backend,
                                   std::shared_ptr<neighbours> others,
                                   std::function<bool()> is_adding)
    : facts_(node.facts),
      groups_(node.groups),
      cluster_(node.cluster),
      apps_(node.apps),
      monitors_(node.monitors),
      backend_(std::move(backend)),
      follower_(std::make_shared<directory_follower>(node, backend_, std::move(others))),
      is_adding_(std::move(is_adding)) {}

directory_keeper::~directory_keeper() {
  stop();
}

void directory_keeper::start() {
  follower_->serve();
  subscription_ = cluster_->subscribe([weak = weak_from_this()](const directory_change& change) {
    // A change of leadership names nothing.
    const bool is_of_groups_only =
        !change.is_reloaded && !change.has_nodes_or_apps && !change.groups.empty();
    if (const auto self = is_of_groups_only ? nullptr : weak.lock()) self->directory_changed();
  });
  thread_ = std::thread([this] { run(); });
}

void directory_keeper::stop() {
  follower_->stop();
  {
    const std::lock_guard lock(guard_);
    is_stopping_ = true;
  }
  woken_.notify_all();
  std::call_once(stopped_, [this] {
    if (thread_.joinable()) thread_.join();
  });
}

void directory_keeper::change_members(const std::string& group, codec::membership_request wanted,
                                      std::function<void(error)> done) {
  const bool adds_node =
      std::ranges::any_of(wanted.changes, [](const auto& each) { return !each.address.empty(); });
  auto change = [backend = backend_, follower = follower_, group, wanted = std::move(wanted),
                 done = std::move(done)] {
    backend->change(group, wanted, member_change_timeout, true, [follower, done](const result& r) {
      if (!r) return actors::call_back(done, r.error());
      follower->follow([done] { actors::call_back(done, error{}); });
    });
  };
  // As long as the directory has a former member, its id stands for the old data directory.
  if (adds_node && follower_->is_behind()) return follower_->follow(std::move(change));
  change();
}

void directory_keeper::directory_changed() {
  cluster_->read([this](const auto& state) { facts_->nodes->set_source(source_of(state)); });
  const std::lock_guard lock(guard_);
  is_dirty_ = is_woken_ = true;
  woken_.notify_all();
}

void directory_keeper::run() {
  persistence::name_this_thread("directory");
  std::unique_lock lock(guard_);
  while (!is_stopping_) {
    is_woken_ = false;
    lock.unlock();
    actors::contained("the directory keeper", [this] { look(); });
    lock.lock();
    woken_.wait_for(lock, facts_->tick * facts_->heartbeat_ticks,
                    [this] { return is_stopping_ || is_woken_; });
  }
}

void directory_keeper::look() {
  const auto& nodes = *facts_->nodes;
  placement::node_list unreachable;
  for (const auto& [id, outcome] : nodes.reaches(clock::now())) {
    if (outcome > reach::responds) unreachable.push_back(id);
  }
  const inputs now{nodes.groups_version(), apps_->all().size(), is_adding_(), unreachable};
  const bool has_changed = std::exchange(seen_, now) != now;
  follow_groups(has_changed);
  {
    const std::lock_guard lock(guard_);
    is_dirty_ = is_dirty_ || has_changed;
    if (in_flight_ > 0 || clock::now() < retry_at_ || !std::exchange(is_dirty_, false)) return;
  }
  if (nodes.configuration_of(placement::directory_group).contains(facts_->self)) {
    correct_records(unreachable);
  }
}

/// Covers announced changes of voters, rescues and interrupted changes.
void directory_keeper::follow_groups(bool has_changed) {
  if (has_changed) follow_at_ = {};
  if (clock::now() < follow_at_ || !follower_->is_behind()) return;
  {
    const std::lock_guard lock(guard_);
    if (std::exchange(is_following_, true)) return;
  }
  follow_at_ = clock::now() + timeout();
  follower_->follow([self = shared_from_this()] {
    const std::lock_guard lock(self->guard_);
    self->is_following_ = false;
  });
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
  for (const auto& app : apps_->all()) {
    own.supported[app->name] = app->versions;
    own.shard_counts[app->name] = app->shard_count;
  }
  return own;
}

void directory_keeper::correct_records(const placement::node_list& unreachable) {
  const auto& nodes = *facts_->nodes;
  const auto term = cluster_->leading_term();
  actual_groups actual{{},
                       [&](raft::group_id id) { return nodes.configuration_of(id); },
                       [&](raft::group_id id) { return nodes.founding_of(id).is_founded; },
                       unreachable};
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

  std::unique_lock lock(guard_);
  const bool is_current = std::exchange(has_caught_up_, false);
  if (commands.empty()) return;
  in_flight_ = is_current ? commands.size() : 1;
  lock.unlock();
  const auto self = shared_from_this();
  if (!is_current) {
    return cluster_->catch_up([self](const error& why) {
      self->finished(why.code == error_code::ok, why.code == error_code::ok);
    });
  }
  for (const auto& command : commands) {
    cluster_->propose(command, term, [self](const directory_result& outcome) {
      self->finished(outcome.why.code == error_code::ok, false);
    });
  }
}

void directory_keeper::finished(bool has_succeeded, bool has_caught_up) {
  const std::lock_guard lock(guard_);
  if (!has_succeeded) retry_at_ = clock::now() + timeout();
  has_caught_up_ = has_caught_up;
  is_dirty_ = true;
  if (--in_flight_ > 0) return;
  is_woken_ = true;
  woken_.notify_all();
}

}  // namespace troupe::groups
