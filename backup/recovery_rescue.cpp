// troupe::rescue_cluster(): a rescue whose caller names the lost nodes, instead of confirming a
// plan.
#include <algorithm>

#include "backup/recovery_call.hpp"
#include "backup/rescue_run.hpp"
#include "codec/short_listing.hpp"
#include "node/node_internals.hpp"
#include "troupe/recovery.hpp"

namespace troupe::groups {
namespace {

error check_survivors(node& on, const cluster_rescue& rescuer, const placement::node_list& lost) {
  const auto reached = rescuer.reached();
  for (const auto& [id, address] : on.inside().facts->nodes->addresses()) {
    if (placement::has(reached, id) != placement::has(lost, id)) continue;
    return {error_code::no_leader,
            "node " + to_string(id) +
                (placement::has(lost, id) ? " is running, so it is not lost"
                                          : " does not respond; start it, or name it as lost"),
            {}};
  }
  return {};
}

error needs_option(const std::string& option, const std::string& fault,
                   const std::vector<std::string>& groups) {
  return {error_code::refused,
          "the other groups are rescued, but these have " + fault + ": " +
              codec::list_of_groups(groups) + ". Placement is paused; repeat the call with `" +
              option + "`",
          {}};
}

error rescue_error(const rescue_run& run, rescue_action last) {
  if (last == rescue_action::needs_recreate) {
    return needs_option("recreate_empty", "no survivor",
                        abandoned_groups(run.facts(), run.history()));
  }
  if (last == rescue_action::needs_adopt) {
    return needs_option("adopt", "no record in the directory", run.facts().unknown);
  }
  if (last == rescue_action::done) return {};
  const auto outcomes = run.outcomes();
  auto text = outcomes.summary("rescued");
  for (const auto& line : outcomes.lines(job_outcome::failed)) text.append("; ").append(line);
  return {error_code::change_pending, std::move(text), {}};
}

}  // namespace
}  // namespace troupe::groups

namespace troupe {

error rescue_cluster(node& on, std::vector<raft::node_id> lost, const rescue_options& options) {
  std::ranges::sort(lost);
  lost.erase(std::ranges::unique(lost).begin(), lost.end());
  if (lost.empty() || placement::has(lost, on.inside().facts->self)) {
    return {error_code::invalid_argument, "lost: name the other nodes that are lost", {}};
  }
  return groups::with_services(on, [&](const groups::backup_services& services) {
    groups::rescue_run run(
        on, *services.rescuer,
        {groups::node_set(lost.begin(), lost.end()), options.adopt, options.recreate_empty});
    const auto last = run.carry_out(options.timeout, [&] {
      auto why = check_recovery_nodes(services);
      return why.code == error_code::ok ? groups::check_survivors(on, *services.rescuer, lost)
                                        : why;
    });
    auto why = last ? groups::rescue_error(run, *last) : last.error();
    if (groups::may_pass(why)) why.code = error_code::change_pending;
    return why;
  });
}

}  // namespace troupe
