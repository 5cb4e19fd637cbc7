// rescue_run: one rescue of a cluster, from a surviving node. Surveys the survivors that this node
// reaches, takes the step that backup/rules/rescue_steps.hpp derives from that, and surveys again.
// Independent of HTTP and of prompts. Blocks; use it from one thread.
//
// `troupectl rescue` gets a plan that names the lost nodes, and sends back its hash. The node keeps
// no plan: it makes one again, and goes on only if the hashes are equal. A node cannot tell a lost
// peer from one that is cut off, but the operator's endpoints may reach both sides. So troupectl
// also compares their views of the directory.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "backup/cluster_rescue.hpp"

namespace troupe::groups {

class rescue_run {
 public:
  rescue_run(node& on, cluster_rescue& rescuer, rescue_decisions decided)
      : node_(on), rescuer_(rescuer), decided_(std::move(decided)) {}

  /// Changes nothing. A later carry_out() gives up, adopts and recreates only what this has
  /// returned. Errors: a retriable one with the obstacle; refused if waiting cannot remove that.
  raft::expected<planned_rescue, error> plan();
  /// Returns the step that ends the rescue: `done`, `fail`, `needs_adopt` or `needs_recreate`.
  /// `check` precedes each survey, and its error counts like the survey's. A retriable error is
  /// returned once `timeout` has passed since the last progress.
  raft::expected<rescue_action, error> carry_out(std::chrono::milliseconds timeout,
                                                 const std::function<error()>& check);

  // As of the last survey.
  [[nodiscard]] const rescue_facts& facts() const { return facts_; }
  [[nodiscard]] const rescue_history& history() const { return history_; }
  [[nodiscard]] job_report outcomes() const { return rescue_outcomes(facts_, needs_, history_); }

 private:
  error survey();
  void add_local_groups(const placement::directory& state);
  void add_remains(const rescue_survey& placed);
  error take(rescue_action action);
  error rescue_due();
  error reset_placement();
  error remove_lost_nodes();
  [[nodiscard]] placement::node_list lost() const {
    return {needs_.lost.begin(), needs_.lost.end()};
  }

  node& node_;
  cluster_rescue& rescuer_;
  rescue_decisions decided_;
  std::optional<planned_rescue> planned_;
  rescue_history history_;
  rescue_facts facts_;
  rescue_needs needs_;
};

}  // namespace troupe::groups
