#include "node/health_surveyor.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "actors/aside.hpp"
#include "actors/contained.hpp"
#include "actors/system_clock.hpp"
#include "cluster/directory/app_table.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/health/report_format.hpp"
#include "cluster/health/sources.hpp"
#include "cluster/planning/node_reports.hpp"
#include "cluster/planning/replica_keeper.hpp"
#include "codec/group_name.hpp"
#include "codec/release.hpp"
#include "groups/requests/ask_all.hpp"
#include "groups/requests/served_aside.hpp"
#include "node/node_internals.hpp"
#include "node/status_report.hpp"

namespace troupe::groups {
namespace {

constexpr const char* health_part = "#health";
constexpr const char* history_part = "#history";
constexpr std::chrono::seconds health_timeout{2};
/// The request for a report whose links are probed. On the wire: do not change.
constexpr const char* probing_request = "p";
/// No node has this part, so each responds with unknown_group.
constexpr const char* probe_part = "#probe";
constexpr std::chrono::seconds probe_timeout{1};
/// Above the number of nodes, each of which runs one survey at a time.
constexpr std::size_t health_reports_max = 32;

struct own_state {
  node_status status;
  std::vector<std::string> not_ready;
  bool has_directory_leader = false;
  health::node_set silent;  ///< they have not responded to a probe
  bool is_disk_slow = false;
};

/// A connection stays open for several election timeouts after its link has broken.
void probe_links(const neighbours& peers, const actors::gather<own_state>& own) {
  ask_all(peers, {}, asked_nodes::connected, probe_part, {}, probe_timeout,
          own.callback([](own_state& to, const node_replies& replies) {
            for (const auto& [id, reply] : replies) {
              if (!reply && reply.error().code != error_code::unknown_group) to.silent.insert(id);
            }
          }));
}

/// A kind's group has no leader while it is being created or removed, which is no fault.
void note_groups_in_transit(const node::internals& inside, const node_status& status,
                            health::node_report& report) {
  // The voters start their replicas one after another, so a first election may need a second try.
  constexpr std::chrono::seconds first_election_time{10};
  const auto now = clock::now();
  for (const auto& group : status.groups) {
    if (!group.is_of_kind || !group.core.soft.leader.is_none()) continue;
    const auto entry = inside.groups->find(group.id);
    bool is_removed = !entry;
    inside.cluster->read([&](const placement::directory& state) {
      is_removed = is_removed || !state.groups.contains(group.id);
    });
    if (is_removed ||
        (group.core.commit.is_none() && now - entry->added_at() < first_election_time)) {
      report.replicas[group.name].is_electing = true;
    }
  }
}

/// The rules take a kind's replica that a node does not report for one that is about to start. So
/// the node must report each one that is not.
void note_failed_starts(const node::internals& inside, health::node_report& report) {
  for (const auto& failed : replicas_not_started(inside)) {
    if (report.replicas.contains(failed.group)) continue;
    report.replicas[failed.group] = {
        .app = failed.kind,
        .is_available = false,
        .problems = {{std::string(health::start_problem), failed.why}}};
  }
}

health::node_report own_report(const node::internals& inside, const own_state& own) {
  health::node_set connected;
  for (const auto& other : inside.others->others()) {
    if (other.is_connected && !own.silent.contains(other.node)) connected.insert(other.node);
  }
  auto report =
      health::report_of(own.status, own.not_ready, connected, inside.facts->nodes->rejections());
  note_groups_in_transit(inside, own.status, report);
  note_failed_starts(inside, report);
  report.version = codec::release_version();
  report.commit = codec::release_commit();
  report.has_directory_leader = own.has_directory_leader;
  report.machine.time_ms = system_now_ms();
  const auto fault = disk_fault(*inside.room, clock::now());
  // The rules leave such a node out of their quorums, whatever the fault is.
  report.machine.is_disk_full = !fault.empty() || own.is_disk_slow;
  const std::string reason(fault.empty() ? health::disk_failing_reason : fault);
  if (report.machine.is_disk_full && std::ranges::count(report.not_ready, reason) == 0) {
    report.not_ready.push_back(reason);
  }
  // As last measured, because asking a disk that hangs would hold up the report.
  if (const auto disk = inside.room->space(); disk.all_bytes != UINT64_MAX) {
    report.machine.disk_bytes = disk.all_bytes;
    report.machine.disk_free_bytes = disk.free_bytes;
  }
  for (const auto& [id, bytes] : inside.room->growth.stopped()) {
    if (const auto entry = inside.groups->find(id)) report.stopped_growth[entry->name()] = bytes;
  }
  return report;
}

struct history_reply {
  raft::bytes data;
  clock::duration took{};
};
using history_replies = std::map<raft::node_id, history_reply>;

/// A node has read its clock at some time during its request, so the middle is the best guess.
health::node_histories histories_of(const history_replies& replies, clock::time_point asked_at,
                                    std::chrono::milliseconds election_timeout) {
  constexpr std::chrono::milliseconds one_ms{1};
  health::node_histories all;
  const auto elapsed = clock::now() - asked_at;
  clock::duration slowest{};
  for (const auto& [id, each] : replies) {
    auto history = health::decode_history(each.data.view());
    if (!history) continue;
    all.nodes[id] = {*std::move(history), (elapsed - (each.took / 2)) / one_ms};
    slowest = std::max(slowest, each.took);
  }
  all.tolerance_ms = ((election_timeout / 2) + slowest) / one_ms;
  return all;
}

}  // namespace

struct health_surveyor::answers {
  std::uint64_t asked_ms = 0;
  std::uint64_t answered_ms = 0;
  node_replies replies{};
  placement::cluster_reports placement{};
  bool is_directory_stale = false;
};

std::shared_ptr<health_surveyor> health_surveyor::open(node& running) {
  auto made = std::make_shared<health_surveyor>(running);
  running.inside().others->serve(health_part, [made](const raft::bytes& request, completion done) {
    made->report(request.view() == probing_request, std::move(done));
  });
  const auto send_history = [history = running.inside().history](const raft::bytes& /*request*/,
                                                                 const completion& done) {
    done(response{raft::bytes(health::encode_history(history->report(clock::now()))), {}, {}});
  };
  running.inside().others->serve(history_part,
                                 served_aside(running.inside().system(), send_history));
  return made;
}

void health_surveyor::start(describer describe) {
  const std::lock_guard lock(guard_);
  describe_ = std::move(describe);
  timer_.start(node_->inside().system(), [this](auto now) { return do_due(now); });
  // Peers suspect a node after 80% of the election timeout, so it must notice a shorter stop.
  auto& inside = node_->inside();
  const auto interval = inside.facts->election_timeout() / 4;
  pulse_.start(inside.system(), [history = inside.history, self = inside.facts->self,
                                 interval](clock::time_point now) -> clock::time_point {
    history->pulse(self, now, now + (3 * interval));
    return now + interval;
  });
}

void health_surveyor::leave() {
  const std::lock_guard lock(guard_);
  is_leaving_ = true;
}

void health_surveyor::stop() {
  timer_.stop_and_wait();
  pulse_.stop_and_wait();
  std::vector<listener> dropped;
  decltype(later_) dropped_work;
  const std::lock_guard lock(guard_);
  describe_ = nullptr;
  dropped.swap(waiting_);
  dropped_work.swap(later_);
}

void health_surveyor::do_later(std::function<void()> work) {
  const std::lock_guard lock(guard_);
  if (!describe_) return;
  later_.emplace_back(clock::now() + probe_timeout, std::move(work));
  timer_.wake();
}

clock::time_point health_surveyor::do_due(clock::time_point now) {
  std::function<void()> work;
  {
    const std::lock_guard lock(guard_);
    if (later_.empty()) return actors::loop_actor::idle;
    if (now < later_.front().first) return later_.front().first;
    work = std::move(later_.front().second);
    later_.pop_front();
  }
  work();
  return now;
}

void health_surveyor::probe_disk(std::function<void(bool)> done) {
  const auto once = [done = std::move(done),
                     is_done = std::make_shared<std::atomic<bool>>()](bool has_written) {
    if (!is_done->exchange(true)) done(has_written);
  };
  auto& inside = node_->inside();
  // The probe has a file of its own, so it may pass a log write that hangs.
  const auto began = clock::now();
  const auto has_log_written = [room = inside.room, began] {
    const auto now = clock::now();
    return room->log_write_time(now) < std::max<clock::duration>(now - began, probe_timeout / 2);
  };
  const auto is_probed = std::make_shared<std::atomic<bool>>();
  do_later([=] { once(*is_probed && has_log_written()); });
  inside.disk.after_probe([=] {
    *is_probed = true;
    if (has_log_written()) once(true);
  });
}

void health_surveyor::do_aside(std::function<void()> work) {
  const std::lock_guard lock(guard_);
  if (!describe_) return;
  actors::do_aside(node_->inside().system(),
                   [work = std::move(work)] { actors::contained("judging the health", work); });
}

void health_surveyor::report(bool probes_links, completion done) {
  std::unique_lock lock(guard_);
  const bool is_serving = describe_ && !is_leaving_;
  if (!is_serving || reports_in_progress_ == health_reports_max) {
    const auto* why = is_serving ? "it is overloaded" : "it is starting or stopping";
    lock.unlock();
    return done(raft::unexpected(error{error_code::overloaded, why, {}}));
  }
  ++reports_in_progress_;
  auto describe = describe_;
  lock.unlock();

  const auto self = shared_from_this();
  // Released on every path, including an exception.
  const std::shared_ptr<void> slot(nullptr, [self](void*) { --self->reports_in_progress_; });
  const auto send = [slot, done = std::move(done)](const health::node_report& made) {
    done(response{raft::bytes(health::encode_report(made)), {}, {}});
  };
  const actors::gather<own_state> own([self, describe, send](own_state state) {
    self->do_aside([self, describe, send, state = std::move(state)] {
      describe(actors::gather<health::node_report>(send, own_report(self->node_->inside(), state)));
    });
  });
  if (probes_links) {
    probe_links(*node_->inside().others, own);
    probe_disk(
        own.callback([](own_state& to, bool has_written) { to.is_disk_slow = !has_written; }));
  }
  node_->readiness(own.callback([](own_state& to, auto why) { to.not_ready = std::move(why); }));
  node_->status(own.callback([](own_state& to, auto status) { to.status = std::move(status); }));
  node_->status_of(std::string(codec::directory_group_name),
                   own.callback([](own_state& to, const node_status& status) {
                     for (const auto& replica : status.groups) {
                       to.has_directory_leader =
                           !replica.core.soft.leader.is_none() || health::is_electing(replica);
                     }
                   }));
}

void health_surveyor::survey(bool needs_current, listener done) {
  {
    const std::lock_guard lock(guard_);
    if (!describe_) return;
    waiting_.push_back(std::move(done));
    needs_current_ = needs_current_ || needs_current;
    if (std::exchange(is_surveying_, true)) return;
  }
  begin_survey();
}

void health_surveyor::survey_outage(std::function<void(const health::outage&)> done) {
  survey(false, [self = shared_from_this(), then = std::move(done)](const health::survey& seen,
                                                                    const health::verdict&) {
    const auto& inside = self->node_->inside();
    const auto kept = std::make_shared<const health::survey>(seen);
    const auto asked_at = clock::now();
    const auto finish = [then, kept, asked_at,
                         timeout = inside.facts->election_timeout()](const history_replies& got) {
      then(health::find_outage(*kept, histories_of(got, asked_at, timeout)));
    };
    const actors::gather<history_replies> all([self, finish](history_replies got) {
      self->do_aside([finish, replies = std::move(got)] { finish(replies); });
    });
    for (const auto& reported : seen.nodes) {
      auto add = all.callback([id = reported.id, asked_at](history_replies& to, const result& r) {
        if (r) to[id] = {r->data, clock::now() - asked_at};
      });
      if (reported.id == inside.facts->self) {
        inside.others->answer(history_part, {}, std::move(add));
      } else {
        inside.others->ask(reported.id, history_part, {}, health_timeout, std::move(add));
      }
    }
  });
}

void health_surveyor::begin_survey() {
  std::unique_lock lock(guard_);
  is_surveying_ = !waiting_.empty();
  if (!is_surveying_) return;
  const auto listeners = std::exchange(waiting_, {});
  const bool needs_current = std::exchange(needs_current_, false);
  lock.unlock();

  const auto self = shared_from_this();
  // The next survey begins however this one ends.
  const std::shared_ptr<void> turn(nullptr, [self](void*) {
    actors::contained("surveying the health", [&self] { self->begin_survey(); });
  });
  const auto finish = [turn, listeners](const health::survey& seen) {
    const auto verdict = health::diagnose(seen);
    for (const auto& done : listeners) done(seen, verdict);
  };
  const actors::gather<answers> all(
      [self, finish](answers got) {
        self->do_aside([self, finish, got = std::move(got)] { finish(self->survey_of(got)); });
      },
      {.asked_ms = system_now_ms()});
  const auto& inside = node_->inside();
  const raft::bytes request(std::string(needs_current ? probing_request : ""));
  ask_all(*inside.others, inside.facts->self, asked_nodes::connected, health_part, request,
          health_timeout, all.callback([](answers& to, node_replies replies) {
            to.replies = std::move(replies);
            to.answered_ms = system_now_ms();
          }));
  collect_reports(inside, *inside.others,
                  [all, needs_current, view = inside.cluster](placement::cluster_reports reports) {
                    const bool has_leader = reports.groups.contains(placement::directory_group);
                    all.update([&](answers& got) { got.placement = std::move(reports); });
                    if (!needs_current || !has_leader) return;
                    view->catch_up(all.callback([](answers& to, const error& why) {
                      to.is_directory_stale = why.code != error_code::ok;
                    }));
                  });
}

health::survey health_surveyor::survey_of(const answers& all) const {
  const auto& inside = node_->inside();
  health::survey seen;
  for (const auto& other : inside.others->others()) {
    if (all.replies.contains(other.node)) continue;
    seen.missing[other.node] = "node " + to_string(inside.facts->self) + " cannot reach it";
  }
  for (const auto& [id, reply] : all.replies) {
    if (!reply) {
      seen.missing[id] = reply.error().message;
    } else if (auto report = health::decode_report(reply->data.view())) {
      report->machine.asked_ms = all.asked_ms;
      report->machine.answered_ms = all.answered_ms;
      seen.nodes.push_back(*std::move(report));
    } else {
      seen.missing[id] = "its report is malformed: " + report.error().what;
    }
  }
  seen.placement = health::summary_of(inside.facts->self, *inside.cluster->snapshot(),
                                      all.placement, inside.cluster->now_ms());
  if (seen.placement && all.is_directory_stale) seen.placement->is_current = false;
  return seen;
}

}  // namespace troupe::groups
