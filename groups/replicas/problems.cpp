#include "groups/replicas/problems.hpp"

#include <string_view>

#include "groups/tables/local_groups.hpp"
#include "persistence/memory_share.hpp"

namespace troupe::groups {
namespace {

using codec::replica_state;

std::string_view summary_of(replica_state state) {
  switch (state) {
    case replica_state::stuck:
      return "its processor is stuck";
    case replica_state::suspended:
      return "it is suspended at an entry that its processor cannot apply";
    case replica_state::unsupported_version:
      return "its processor does not support the active version";
    case replica_state::applied_skipped:
    case replica_state::diverged:
      return "it holds different data than other replicas and waits to be rebuilt";
    case replica_state::no_majority:
      return "its replicas hold different data and no majority agrees";
    case replica_state::healthy:
    case replica_state::loading:
      break;
  }
  return {};
}

constexpr const char* rebuild_advice =
    ". It serves again once it is rebuilt from a healthy replica. If there is none, choose the "
    "replica to keep; see troupectl doctor";

/// Starts with handler_mark.
std::string in_handler(const std::string& group, const actors::handler_name& name) {
  return " in " + std::string(actors::handler_phrase(group, name.actor, name.handler).text());
}

/// `at` is none for a query.
group_problem handler_problem(problem_kind kind, std::string_view condition,
                              const std::string& group, actors::entry_id at,
                              const actors::handler_name& name) {
  const auto index = to_string(at.index);
  const auto term = to_string(at.term);
  const bool is_query = at.index.is_none();
  return {kind,
          std::string(condition) + in_handler(group, name) +
              (is_query ? ", in a query" : ", at entry " + index + " of term " + term) +
              ". Deploy a fixed program, or set the actor aside: troupectl group set-aside " +
              group + (is_query ? "" : " --index " + index + " --term " + term),
          at.index, at.term};
}

std::string skip_command(const std::string& group, actors::entry_id at) {
  return "troupectl group skip " + group + " --index " + to_string(at.index) + " --term " +
         to_string(at.term);
}

std::string memory_advice(const std::string& group, const actors::held_entry& held) {
  if (held.is_halted) {
    return ", and an unfinished skip has stopped its retries. Restart the node to try again, or "
           "finish the skip: " +
           skip_command(group, held.at);
  }
  if (!held.lacks.contains(persistence::batch_share_mark)) {
    return ". The whole node may be short of them. Free some, or restart the node with more";
  }
  return ". Restart a node with more memory to keep the write, or give it up on every replica: " +
         skip_command(group, held.at);
}

group_problem memory_problem(const std::string& group, const actors::held_entry& held) {
  return {problem_kind::out_of_memory,
          "entry " + to_string(held.at.index) + " of term " + to_string(held.at.term) +
              " keeps running out of " + held.lacks + memory_advice(group, held),
          held.at.index, held.at.term};
}

group_problem stuck_problem(const std::string& group, const actors::replica_facts& facts) {
  if (facts.held && facts.held->keeps_failing()) return memory_problem(group, *facts.held);
  if (const auto& handler = facts.stuck_handler) {
    return handler_problem(problem_kind::stuck, "the processor is stuck", group, handler->at,
                           handler->name);
  }
  const bool is_apply = facts.stuck_in == actors::activity::apply;
  std::string text = "the processor is stuck in " + std::string(name_of(facts.stuck_in));
  if (is_apply) text += " after entry " + to_string(facts.applied);
  text += facts.waits_for_request
              ? ", where it called propose or query. It must not wait for the result there"
              : ": it sleeps, hangs or does not reply. Restart the node if it does not recover";
  return {problem_kind::stuck, text, is_apply ? next(facts.applied) : raft::log_index{}};
}

group_problem suspended_problem(const std::string& group, const actors::replica_facts& facts) {
  const auto at = facts.halted.at;
  if (!facts.halted_in.actor.empty()) {
    return handler_problem(problem_kind::suspended,
                           "the replica is suspended because the process crashed or hung", group,
                           at, facts.halted_in);
  }
  if (facts.held && facts.held->is_halted) return memory_problem(group, *facts.held);
  const auto* fix = facts.advice.successor.is_none()
                        ? "Deploy a fixed program, or skip the entry on every replica: "
                        : "Other replicas have applied it, so fix this node or its program, or "
                          "rebuild this replica from them: ";
  return {problem_kind::suspended,
          "entry " + to_string(at.index) + " of term " + to_string(at.term) +
              " crashed the process twice, so this replica is suspended. " + fix +
              skip_command(group, at),
          at.index, at.term};
}

group_problem version_problem(const actors::replica_facts& facts) {
  if (facts.supported.highest == 0) {
    return {problem_kind::not_founded,
            "this node's program does not have the group's processor yet; it only stores the log"};
  }
  const auto active = std::to_string(facts.version.active);
  const auto* fix = facts.version.active > facts.supported.highest
                        ? ". Deploy a program that supports it"
                        : ". It continues once all nodes support a later version and the group, "
                          "unless it is pinned, has activated it";
  return {problem_kind::unsupported_version,
          "version " + active + " is active, but the processor supports versions " +
              std::to_string(facts.supported.lowest) + " to " +
              std::to_string(facts.supported.highest) + fix,
          facts.halted.at.index, facts.halted.at.term};
}

}  // namespace

std::optional<group_problem> fault_of(const std::string& group,
                                      const actors::replica_facts& facts) {
  const auto differs_at = facts.difference.at.index;
  switch (facts.fault().state) {
    case replica_state::stuck:
      return stuck_problem(group, facts);
    case replica_state::suspended:
      return suspended_problem(group, facts);
    case replica_state::unsupported_version:
      return version_problem(facts);
    case replica_state::applied_skipped:
      return group_problem{problem_kind::diverged,
                           "this replica has applied an entry that entry " +
                               to_string(facts.halted.at.index) + " skips" + rebuild_advice,
                           facts.halted.at.index};
    case replica_state::diverged:
      return group_problem{problem_kind::diverged,
                           (facts.difference.at == facts.halted.at && !differs_at.is_none()
                                ? "unlike another replica, this one could not apply entry "
                                : "this replica holds different data than the others at entry ") +
                               to_string(differs_at) + rebuild_advice,
                           differs_at};
    case replica_state::no_majority:
      return group_problem{
          problem_kind::no_majority,
          "the replicas hold different data" +
              (differs_at.is_none() ? "" : " at entry " + to_string(differs_at)) +
              " and no majority agrees, so the group has stopped. Start the nodes that are down, "
              "or make apply deterministic and choose the replica to keep; see troupectl doctor",
          differs_at};
    case replica_state::healthy:
    case replica_state::loading:
      break;
  }
  return std::nullopt;
}

void describe_processor(const actors::apply_monitor& monitor, group_status& status) {
  const auto facts = monitor.facts();
  status.versions = {facts.version.active, facts.supported.lowest, facts.supported.highest,
                     facts.version.pinned};
  status.processor_exceptions = monitor.exceptions();
  if (auto fault = fault_of(monitor.name(), facts)) status.problems.push_back(*std::move(fault));
  if (facts.difference.state != replica_state::healthy) status.replicas_differ = true;
  if (const auto rejected = monitor.rejected_queries(); !rejected.empty()) {
    const auto others = rejected.size() - 1;
    status.problems.push_back(
        {problem_kind::faulty_query,
         "a query crashed or hung" + in_handler(monitor.name(), rejected.front()) +
             ", so that actor's queries are rejected" +
             (others == 0 ? "" : ", as are those of " + std::to_string(others) + " more") +
             ". Deploy a fixed program"});
  }
  if (!facts.replies_differ_at.is_none()) {
    status.problems.push_back({problem_kind::replies_differ,
                               "the replicas store the same data but returned different responses "
                               "up to entry " +
                                   to_string(facts.replies_differ_at) +
                                   ". Make the responses of apply deterministic",
                               facts.replies_differ_at});
  }
}

void describe_difference(const group_entry& entry, group_status& status) {
  if (entry.differs()) status.replicas_differ = true;
}

error out_of_service(const std::string& group, replica_state state) {
  return {error_code::no_leader,
          "group '" + group + "' is out of service on this node: " +
              std::string(summary_of(state)) + "; see troupectl doctor",
          {}};
}

std::string readiness_reason(const actors::apply_monitor& monitor) {
  const auto facts = monitor.facts();
  const auto summary = summary_of(facts.fault().state);
  const bool has_processor = facts.supported.highest != 0;
  if (summary.empty() || !has_processor || !facts.advice.is_majority_healthy) return {};
  if (facts.held) {
    return monitor.name() + ": entry " + to_string(facts.held->at.index) + " waits for " +
           facts.held->lacks;
  }
  return monitor.name() + ": " + std::string(summary);
}

}  // namespace troupe::groups
