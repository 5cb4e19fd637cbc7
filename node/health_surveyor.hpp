// health_surveyor: reports this node's health to other nodes, and collects theirs. Independent of
// the rules, which are in cluster/health/, and of how a verdict is shown.
//
// Thread-safe and non-blocking; it wakes no idle group. Reports and verdicts are made on threads of
// their own. Bounds: with 32 reports in progress, a request fails with `overloaded`. One survey
// runs at a time, and all callers that arrive meanwhile share the next one.
#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "actors/gather.hpp"
#include "actors/loop_actor.hpp"
#include "cluster/health/outage.hpp"
#include "cluster/health/verdict.hpp"
#include "troupe/group.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

class health_surveyor : public std::enable_shared_from_this<health_surveyor> {
 public:
  /// Adds what the layers above know. It may block. The report is sent once no copy is left.
  using describer = std::function<void(const actors::gather<health::node_report>&)>;
  using listener = std::function<void(const health::survey&, const health::verdict&)>;

  /// Call it right after opening the node. Until start(), a request for a report fails.
  static std::shared_ptr<health_surveyor> open(node& running);
  explicit health_surveyor(node& running) : node_(&running) {}

  /// Call it once the program has added its groups.
  void start(describer describe);
  /// Call it when the shutdown begins. The node reports no more, so no quorum counts on it.
  void leave();
  /// Call it before the node stops. Listeners that still wait are not called.
  void stop();

  /// Nodes that are not connected are not asked, and the others have two seconds. With
  /// `needs_current`, the directory is read linearizably if it has a leader, and a link or a disk
  /// counts only if it completes a probe within a second.
  void survey(bool needs_current, listener done);
  /// A survey, after which the nodes that have reported have two seconds to send their histories.
  void survey_outage(std::function<void(const health::outage&)> done);

 private:
  struct answers;

  void report(bool probes_links, completion done);
  /// Calls `done` once, with whether the disk has completed a write in time.
  void probe_disk(std::function<void(bool)> done);
  void begin_survey();
  [[nodiscard]] health::survey survey_of(const answers& all) const;
  /// Calls `work` in a second, on an I/O thread. Does nothing after stop().
  void do_later(std::function<void()> work);
  actors::loop_actor::time_point do_due(actors::loop_actor::time_point now);
  /// Does nothing after stop().
  void do_aside(std::function<void()> work);

  node* const node_;
  std::mutex guard_;
  describer describe_;  ///< empty unless started
  bool is_leaving_ = false;
  std::atomic<std::size_t> reports_in_progress_{0};  ///< rises only under the lock
  bool is_surveying_ = false;
  std::vector<listener> waiting_;
  bool needs_current_ = false;
  /// In order of time. At most one for each report and survey of the last second.
  std::deque<std::pair<actors::loop_actor::time_point, std::function<void()>>> later_;
  actors::loop_actor timer_{"health_timer", actors::loop_actor::runs::on_io_threads};
  /// Lets the node's history notice that the process has stood still.
  actors::loop_actor pulse_{"history_pulse", actors::loop_actor::runs::on_io_threads};
};

}  // namespace troupe::groups
