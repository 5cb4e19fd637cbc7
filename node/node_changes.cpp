// The functions of troupe::node that change the cluster's nodes. Each repeats an idempotent step,
// such as those of node_membership.hpp, until the change is complete.
#include <algorithm>
#include <memory>
#include <utility>

#include "actors/callback.hpp"
#include "actors/deadline.hpp"
#include "actors/watched_future.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/planner/node_checks.hpp"
#include "cluster/placement/wording.hpp"
#include "cluster/planning/node_reports.hpp"
#include "cluster/planning/replica_keeper.hpp"
#include "groups/requests/timed_backend.hpp"
#include "node/node_internals.hpp"
#include "node/node_membership.hpp"

namespace troupe {
namespace {

using outcome_handler = std::function<void(error)>;
using change_step = std::function<void(outcome_handler)>;

bool is_final(error_code code) {
  return code == error_code::ok || code == error_code::invalid_argument ||
         code == error_code::refused || code == error_code::shutting_down;
}

/// A node that stops fails the step with shutting_down, so no step outlives its node.
void repeat_until(const std::shared_ptr<groups::local_backend>& timer,
                  actors::clock::time_point deadline, const change_step& step,
                  outcome_handler done) {
  step([timer, deadline, step, done = std::move(done)](error why) {
    constexpr std::chrono::milliseconds pause{200};
    if (is_final(why.code)) return actors::call_back(done, std::move(why));
    if (actors::clock::now() + pause >= deadline) {
      return actors::call_back(done, error{error_code::change_pending, std::move(why.message), {}});
    }
    groups::call_after(*timer, pause, [=] { repeat_until(timer, deadline, step, done); });
  });
}

void repeat_for(node& via, std::chrono::milliseconds timeout, const change_step& step,
                outcome_handler done) {
  const auto deadline = deadline_after(actors::clock::now(), timeout);
  repeat_until(via.inside().backend, deadline, step, std::move(done));
}

/// node::change_members(). It goes on for as long as its steps show progress.
struct member_change_run {
  static constexpr std::chrono::seconds progress_timeout{5};
  static constexpr std::chrono::milliseconds pause_max{400};

  node* via = nullptr;
  groups::member_request asked;
  outcome_handler done;
  std::string awaited{};
  actors::clock::time_point deadline = actors::clock::now() + progress_timeout;
  std::chrono::milliseconds pause{5};
  std::size_t steps_left = 10'000;

  void step() const {
    groups::change_members(*via, asked, [run = *this](error why, auto progress) mutable {
      run.asked.is_resumed = run.asked.is_resumed || why.code == error_code::outcome_unknown ||
                             progress != groups::change_progress::none;
      run.go_on(std::move(why));
    });
  }

  void go_on(error why) {
    const auto now = actors::clock::now();
    const bool is_pending = why.code == error_code::change_pending;
    if (is_pending && std::exchange(awaited, why.message) != why.message) {
      deadline = now + progress_timeout;
    }
    const bool may_pass =
        why.code != error_code::shutting_down &&
        (is_pending || is_retriable(why.code) || why.code == error_code::outcome_unknown);
    if (may_pass && now < deadline && --steps_left > 0) {
      pause = std::min(2 * pause, pause_max);
      return groups::call_after(*via->inside().backend, pause, [run = *this] { run.step(); });
    }
    if (why.code == error_code::read_timed_out) why.code = error_code::no_leader;
    // Only not_caught_up may leave new learners behind.
    if (asked.is_resumed && why.code != error_code::ok && why.code != error_code::not_caught_up) {
      why.code = error_code::outcome_unknown;
    }
    actors::call_back(done, std::move(why));
  }
};

error check_options(const placement_options& options) {
  using limits = placement::enable_placement;
  if (options.replicas != 3 && options.replicas != 5) {
    return {error_code::invalid_argument, "placement_options::replicas must be 3 or 5", {}};
  }
  if (std::cmp_less(options.repair_after.count(), limits::repair_after_ms_min) ||
      std::cmp_greater(options.repair_after.count(), limits::repair_after_ms_max)) {
    return {error_code::invalid_argument,
            "placement_options::repair_after must be from 1 s to 30 days",
            {}};
  }
  return {};
}

/// The directory must first have recorded all members.
void enable_once(const node::internals& via, const placement::enable_placement& wanted,
                 const outcome_handler& done) {
  via.cluster->catch_up([facts = via.facts, cluster = via.cluster, wanted, done](error why) {
    if (why.code != error_code::ok) return done(std::move(why));
    const auto members = facts->nodes->addresses();
    bool is_ready = false;
    cluster->read([&](const placement::directory& state) {
      const auto is_recorded = [&](const auto& node) { return state.nodes.contains(node.first); };
      is_ready = state.decides_members() || (state.groups.contains(placement::directory_group) &&
                                             std::ranges::all_of(members, is_recorded));
    });
    if (!is_ready) return done({error_code::no_leader, "waits for the cluster to start", {}});
    cluster->propose(wanted, std::nullopt, [cluster, done](const groups::directory_result& r) {
      r.why.code == error_code::ok ? cluster->catch_up(done) : done(r.why);
    });
  });
}

/// Code ok unless a drain would have to begin, and could not finish.
error obstacle_to_drain(const placement::directory& state,
                        const placement::cluster_reports& reports, raft::node_id id,
                        std::uint64_t now_ms) {
  if (state.mode != placement::placement_mode::running) return {};
  const auto drain = placement::check_drain(state, reports, id, now_ms);
  if (!drain || drain->groups_left == 0 || drain->obstacles.empty()) return {};
  return {error_code::change_pending,
          "node " + to_string(id) +
              " cannot leave its groups: " + placement::describe(drain->obstacles.front()),
          {}};
}

/// A drain that cannot finish does not begin, because the node would stay without leaderships.
void remove_once(node& via, raft::node_id id, const outcome_handler& done) {
  const auto& inside = via.inside();
  if (inside.cluster->mode() == placement::placement_mode::every_node) {
    return groups::remove_node(via, id, done);
  }
  const auto decide = [&via, id, done](const placement::cluster_reports& reports) {
    const auto& cluster = *via.inside().cluster;
    const auto why = obstacle_to_drain(*cluster.snapshot(), reports, id, cluster.now_ms());
    why.code == error_code::ok ? groups::remove_node(via, id, done) : done(why);
  };
  inside.cluster->catch_up([&inside, decide, done](error why) {
    if (why.code != error_code::ok) return done(std::move(why));
    groups::collect_reports(inside, *inside.others, [&inside, decide, done](auto reports) {
      // On the keeper's thread, because it takes time proportional to the number of groups.
      inside.replicas->after_step([decide, done, reports = std::move(reports)](const result& r) {
        r ? decide(reports) : done(r.error());
      });
    });
  });
}

error check_abandoned(node& via, raft::node_id id) {
  auto why = groups::check_no_unregistered(via, id, via.inside().options.abandoned);
  if (why.code != error_code::ok) why.message += "; or name it in node_options::abandoned";
  return why;
}

}  // namespace

void node::change_members(const std::string& group, membership_request wanted,
                          std::function<void(error)> done) {
  if (group.empty()) return done({error_code::unknown_group, "the group has no name", {}});
  member_change_run{this, {group, std::move(wanted), true}, std::move(done)}.step();
}

void node::enable_placement(const placement_options& options, std::chrono::milliseconds timeout,
                            std::function<void(error)> done) {
  if (auto why = check_options(options); why.code != error_code::ok) return done(std::move(why));
  const placement::enable_placement wanted{
      options.replicas, static_cast<std::uint64_t>(options.repair_after.count())};
  const auto step = [this, wanted](const auto& then) { enable_once(*internals_, wanted, then); };
  repeat_for(*this, timeout, step, std::move(done));
}

void node::add_node(raft::node_id id, const std::string& address, std::chrono::milliseconds timeout,
                    std::function<void(error)> done) {
  const auto step = [this, id, address](const auto& then) {
    groups::add_node(*this, id, address, then);
  };
  repeat_for(*this, timeout, step, std::move(done));
}

void node::remove_node(raft::node_id id, std::chrono::milliseconds timeout,
                       std::function<void(error)> done) {
  const auto step = [this, id](const auto& then) {
    const auto why = check_abandoned(*this, id);
    why.code == error_code::ok ? remove_once(*this, id, then) : then(why);
  };
  repeat_for(*this, timeout, step, std::move(done));
}

void node::replace_node(raft::node_id id, const std::string& address,
                        std::chrono::milliseconds timeout, std::function<void(error)> done) {
  const auto step = [this, id, address](const auto& then) {
    const auto why = check_abandoned(*this, id);
    why.code == error_code::ok ? groups::replace_node(*this, id, address, then) : then(why);
  };
  repeat_for(*this, timeout, step, std::move(done));
}

std::future<error> node::enable_placement(const placement_options& options,
                                          std::chrono::milliseconds timeout) {
  return watched_future::of<error>(
      [&](const auto& done) { enable_placement(options, timeout, done); });
}

std::future<error> node::add_node(raft::node_id id, const std::string& address,
                                  std::chrono::milliseconds timeout) {
  return watched_future::of<error>([&](const auto& done) { add_node(id, address, timeout, done); });
}

std::future<error> node::remove_node(raft::node_id id, std::chrono::milliseconds timeout) {
  return watched_future::of<error>([&](const auto& done) { remove_node(id, timeout, done); });
}

std::future<error> node::replace_node(raft::node_id id, const std::string& address,
                                      std::chrono::milliseconds timeout) {
  return watched_future::of<error>(
      [&](const auto& done) { replace_node(id, address, timeout, done); });
}

}  // namespace troupe
