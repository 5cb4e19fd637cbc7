#include "troupe/node.hpp"

#include "actors/callback.hpp"
#include "actors/gather.hpp"
#include "actors/log_output.hpp"
#include "actors/logging.hpp"
#include "actors/own_thread.hpp"
#include "actors/result.hpp"
#include "cluster/directory/app_table.hpp"
#include "cluster/directory/directory_gate.hpp"
#include "cluster/directory/directory_keeper.hpp"
#include "cluster/planning/group_changer.hpp"
#include "cluster/planning/replica_keeper.hpp"
#include "cluster/planning/shard_readiness.hpp"
#include "codec/group_name.hpp"
#include "groups/processing/processor_host.hpp"
#include "groups/replicas/control.hpp"
#include "groups/replicas/problems.hpp"
#include "node/group_removal.hpp"
#include "node/level_raising.hpp"
#include "node/node_internals.hpp"
#include "node/status_report.hpp"

namespace troupe {
namespace {

struct replica_statuses {
  std::vector<group_status> groups;
  std::vector<std::string> not_ready;  ///< the reasons

  void add(group_status s, std::string why_not_ready) {
    groups.push_back(std::move(s));
    if (!why_not_ready.empty()) not_ready.push_back(std::move(why_not_ready));
  }
};

/// An actor that exits drops its requests: then `done` gets `if_dropped`.
template <class Answer>
auto answer_once(std::function<void(Answer)> done, Answer if_dropped) {
  return actors::gather<Answer>(std::move(done), std::move(if_dropped))
      .callback([](Answer& kept, Answer given) { kept = std::move(given); });
}

error no_such_group(const std::string& group) {
  return {error_code::unknown_group, "No corresponding Raft Group found : " + group, {}};
}

content_result to_result(const raft::expected<persistence::content, persistence::status>& found) {
  if (found) return group_content{found->point.index, found->point.term, found->hash};
  const auto& why = found.error();
  actors::log_warning("cannot read a group's content: {}", why.message());
  const bool is_empty = why.code() == persistence::status_code::absent;
  return raft::unexpected(
      error{error_code::storage_failed,
            is_empty ? why.message() : "the node cannot read its disk; see its log",
            {}});
}

groups::removal_parts removal_parts_of(const node::internals& node) {
  return {node.facts->self, node.others, node.stored, node.monitors};
}

error start_directory(node::internals& node) {
  node.upkeep =
      std::make_shared<groups::directory_keeper>(node, [stored = std::weak_ptr(node.stored)] {
        const auto alive = stored.lock();
        return !alive || alive->is_adding();
      });
  groups::serve_levels(node);
  node.upkeep->start(node.system());
  return node.add(
      {.name = std::string(codec::directory_group_name),
       .id = placement::directory_group,
       .make_processor = groups::host_maker(node.cluster->make_processor(), node.queries),
       .gate = groups::make_directory_gate(node.cluster)});
}

std::vector<groups::group_entry_ptr> without_directory(std::vector<groups::group_entry_ptr> all) {
  std::erase_if(all, [](const auto& entry) { return entry->id() == placement::directory_group; });
  return all;
}

void collect(const node::internals& node, const std::vector<groups::group_entry_ptr>& asked,
             std::function<void(replica_statuses)> done) {
  const actors::gather<replica_statuses> all(std::move(done));
  for (const auto& entry : asked) {
    const auto member = entry->actor();
    if (!member) {
      group_status away;
      away.name = entry->name();
      away.id = entry->id();
      away.app = entry->app();
      away.is_of_kind = entry->is_of_kind();
      away.available = false;
      groups::describe_processor(*entry->monitor(), away);
      const auto why = groups::held_up(*entry);
      all.update([&](replica_statuses& found) {
        found.add(std::move(away), why.empty() ? entry->name() + ": restarting" : why);
      });
      continue;
    }
    auto answer = std::make_shared<std::function<void(group_status, std::string)>>(
        [all, entry, facts = node.facts](group_status s, std::string why) {
          if (groups::is_leaderless_shard(*facts, *entry, s)) why.clear();
          all.update([&](replica_statuses& found) { found.add(std::move(s), std::move(why)); });
        });
    actors::send_urgent(*member, groups::status_request{std::move(answer)});
  }
}

/// Whether a readiness reason is about a kind's group that was removed while it was being asked.
bool is_removed(const groups::cluster_directory& cluster, const std::string& reason) {
  const auto group = reason.substr(0, reason.find(": "));
  bool is_gone = false;
  cluster.read([&](const placement::directory& state) {
    is_gone =
        state.is_kind(std::string(codec::kind_named_by(group))) && !state.group_ids.contains(group);
  });
  return is_gone;
}

void stop_and_wait(node::internals& node) {
  node.states->begin_closing();
  node.end_backups();
  if (node.upkeep) node.upkeep->stop();
  node.stored->stop();
  node.stop();
}

}  // namespace

std::vector<groups::failed_start> replicas_not_started(const node::internals& node) {
  std::map<std::string, groups::failed_start> by_name;
  for (const auto& failed : node.replicas->failed_starts()) by_name.emplace(failed.group, failed);
  if (const auto why = node.replicas->delay(); !why.empty()) {
    for (const auto directory = node.cluster->snapshot();
         const auto& [id, group] : directory->groups) {
      const auto kind = node.apps->find(group.app);
      if (kind && kind->is_kind() && group.desired.contains(node.facts->self)) {
        by_name.emplace(group.name, groups::failed_start{group.name, group.app, why});
      }
    }
  }
  std::vector<groups::failed_start> found;
  for (auto& [name, failed] : by_name) {
    if (!node.groups->find(name)) found.push_back(std::move(failed));
  }
  return found;
}

void report_status(const node::internals& node, const std::vector<groups::group_entry_ptr>& asked,
                   std::function<void(node_status)> done) {
  node_status s;
  s.id = node.facts->self;
  s.cluster = node.facts->cluster;
  s.incarnation = node.incarnation;
  groups::show(*node.figures, s);
  const auto& states = *node.states;
  s.queues.push_back({"unwritten_state_bytes", states.held_bytes(), states.held_bytes_max()});
  for (const auto& [id, address] : node.facts->nodes->addresses()) {
    s.members.push_back({id, address});
    if (id != s.id && !node.facts->nodes->is_connected(id)) s.unreachable.push_back(id);
  }
  s.unregistered = node.stored->unregistered();
  s.unaccounted = node.replicas->unaccounted();
  collect(node, asked, [s = std::move(s), done = std::move(done)](replica_statuses found) mutable {
    s.groups = std::move(found.groups);
    std::ranges::sort(s.groups, {}, &group_status::name);
    done(std::move(s));
  });
}

node::node(std::shared_ptr<internals> parts) : internals_(std::move(parts)) {}

node::~node() {
  stop();
  if (actors::is_thread_of(internals_->io) && internals_->background_stop.valid()) {
    actors::abort_destruction("node");
  }
}

raft::expected<std::unique_ptr<node>, start_failure> node::open(node_options options) {
  return internals::open(std::move(options), nullptr);
}

raft::expected<std::unique_ptr<node>, start_failure> node::internals::open(
    node_options options, node_simulator* simulator) {
  actors::log_as_node();
  auto parts = std::make_shared<internals>(std::move(options), simulator);
  if (auto failed = parts->start()) return raft::unexpected(std::move(*failed));
  parts->stored = std::make_shared<groups::stored_groups>(
      parts->system(), *parts->log, *parts->states, parts->options.data_directory);
  parts->stored->after_erasing = [&inside = *parts](auto id) { return inside.forget_group(id); };
  parts->stored->after_adding = [apps = parts->apps, keeper = parts->keeper] {
    apps->finish_adding();
    if (const auto to = keeper->get()) actors::send(*to, groups::groups_added{});
  };
  groups::serve_removals(removal_parts_of(*parts));
  std::unique_ptr<node> opened(new node(std::move(parts)));
  if (auto why = start_directory(*opened->internals_); why.code != error_code::ok) {
    return raft::unexpected(start_failure{"data-dir", std::move(why.message)});
  }
  return opened;
}

void node::finish_adding() {
  internals_->stored->finish_adding();
}

void node::remove_group(const std::string& group, std::function<void(error)> done) {
  catalog().remove_group(group, std::move(done));
}

void node::ask_catalog(const codec::catalog_request& request, std::chrono::milliseconds timeout,
                       completion done) {
  const bool is_fixed_group = request.name.find(':') == std::string::npos;
  if (request.action != codec::catalog_action::remove || !is_fixed_group) {
    return internals_->changer->ask(request, timeout, std::move(done));
  }
  if (const auto added = internals_->apps->find(request.name); added && added->is_kind()) {
    const error why{error_code::refused, codec::describe_bare_kind(request.name), {}};
    return done(raft::unexpected(why));
  }
  groups::remove_everywhere(removal_parts_of(*internals_), request.name,
                            [done = std::move(done)](error why) {
                              if (why.code == error_code::ok) return done(response{});
                              done(raft::unexpected(std::move(why)));
                            });
}

troupe::group node::group(const std::string& name) {
  return {name, internals_->backend};
}

void node::status(std::function<void(node_status)> done) {
  std::map<std::string, std::uint64_t> not_started;
  for (const auto& failed : replicas_not_started(*internals_)) ++not_started[failed.kind];
  report_status(*internals_, without_directory(internals_->groups->all()),
                [not_started = std::move(not_started), done = std::move(done)](node_status s) {
                  s.not_started = not_started;
                  done(std::move(s));
                });
}

void node::brief_status(std::function<void(node_status)> done) {
  constexpr std::ptrdiff_t groups_of_kinds_max = 256;
  auto asked = without_directory(internals_->groups->all());
  const auto is_of_kind = [](const auto& entry) { return entry->is_of_kind(); };
  if (std::ranges::count_if(asked, is_of_kind) > groups_of_kinds_max) {
    std::erase_if(asked, is_of_kind);
  }
  report_status(*internals_, asked, std::move(done));
}

void node::status_of(const std::string& group, std::function<void(node_status)> done) {
  std::vector<groups::group_entry_ptr> asked;
  if (auto entry = internals_->groups->find(group)) asked.push_back(std::move(entry));
  report_status(*internals_, asked, std::move(done));
}

void node::transfer(const std::string& group, const std::string& peer,
                    std::function<void(error)> done) {
  internals_->backend->transfer(
      group, peer, std::chrono::seconds(5),
      [done = std::move(done)](const result& r) { done(r ? error{} : r.error()); });
}

void node::snapshot(const std::string& group, std::function<void(error)> done) {
  const auto entry = internals_->groups->find(group);
  if (!entry) return done(no_such_group(group));
  const auto member = entry->actor();
  if (!member) return done({error_code::no_leader, "the group is being loaded", {}});
  auto once = answer_once<error>(std::move(done),
                                 {error_code::outcome_unknown, "the member was restarted", {}});
  actors::send(*member, groups::snapshot_request{
                            std::make_shared<std::function<void(const error&)>>(std::move(once))});
}

void node::content(const std::string& group, std::function<void(content_result)> done) {
  const auto entry = internals_->groups->find(group);
  const auto snapshotter = internals_->snapshotter->get();
  if (!entry || !snapshotter) {
    return done(raft::unexpected(entry
                                     ? error{error_code::shutting_down, "the node is stopping", {}}
                                     : no_such_group(group)));
  }
  const auto once = answer_once<content_result>(
      std::move(done),
      raft::unexpected(error{error_code::read_timed_out, "the node's snapshotter exited", {}}));
  actors::send(*snapshotter, actors::content_job{entry->id(), [once](const auto& found) {
                                                   once(to_result(found));
                                                 }});
}

void node::readiness(std::function<void(std::vector<std::string>)> done) {
  std::unique_lock lock(internals_->calls_guard);
  const auto dispensable = internals_->dispensable;
  lock.unlock();
  auto scope =
      groups::scope_of_readiness(*internals_, internals_->replicas->unaccounted(), dispensable);
  const auto fault = groups::disk_fault(*internals_->room, actors::clock::now());
  if (!fault.empty()) scope.missing.emplace_back(fault);
  collect(*internals_, scope.replicas,
          [done = std::move(done), missing = std::move(scope.missing), apps = internals_->apps,
           cluster = internals_->cluster](replica_statuses found) {
            auto& reasons = found.not_ready;
            std::erase_if(reasons, [&](const auto& why) { return is_removed(*cluster, why); });
            reasons.insert(reasons.end(), missing.begin(), missing.end());
            std::sort(reasons.begin(), reasons.end());
            done(groups::summed_up(*apps, std::move(reasons)));
          });
}

void node::watch_nodes(std::function<void(raft::node_id, bool)> changed) {
  internals_->watchers.add(std::move(changed));
}

bool node::takes_part_in(const std::string& group) const {
  const auto entry = internals_->groups->find(group);
  return !entry || entry->takes_part();
}

boost::asio::io_context& node::io() {
  return internals_->io;
}

std::uint16_t node::port() const {
  return internals_->listener->port();
}

void node::hand_over_leadership(std::chrono::milliseconds patience) {
  internals_->hand_over_leadership(patience);
}

void node::finish_requests(std::chrono::milliseconds patience) {
  internals_->finish_requests(patience);
  // A server next waits for its own users of the store, such as a backup.
  internals_->states->begin_closing();
}

void node::stop() {
  auto& parts = *internals_;
  const bool is_own_thread = actors::is_thread_of(parts.io);
  std::unique_lock lock(parts.calls_guard);
  if (!std::exchange(parts.is_stop_called, true) && is_own_thread) {
    parts.background_stop = std::async(std::launch::async, [&parts] {
      actors::this_thread_role().owner = &parts.io;  // it runs completions, which may call stop()
      stop_and_wait(parts);
    });
  }
  const auto background = parts.background_stop;
  lock.unlock();
  if (is_own_thread) return;
  if (background.valid()) return background.wait();
  stop_and_wait(parts);
}

void control_group(node& on, const std::string& group, const codec::control& wanted,
                   std::function<void(error)> done) {
  on.inside().backend->control(
      group, wanted, [done = std::move(done)](const result& r) { done(r ? error{} : r.error()); });
}

}  // namespace troupe
