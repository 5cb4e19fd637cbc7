#include "node/group_removal.hpp"

#include <algorithm>
#include <utility>

#include "codec/unnamed_group.hpp"
#include "groups/requests/ask_all.hpp"
#include "persistence/big_endian.hpp"

namespace troupe::groups {
namespace {

// On the wire: do not change. A request is the step (1 byte) and the group id (8 bytes).
constexpr const char* removal_part = "#removal";
enum class removal_step : char { check = 'c', erase = 'e' };
/// The response to a check, if the node stores the group; otherwise the response is empty.
constexpr std::string_view stores_group = "s";

constexpr std::chrono::seconds removal_check_timeout{3};
constexpr std::chrono::seconds removal_erase_timeout{60};

result removal_while_stopping() {
  return raft::unexpected(error{error_code::shutting_down, "it is stopping", {}});
}

void take_removal_step(const removal_parts& node, std::string_view request, completion done) {
  const auto stored = node.stored.lock();
  const auto others = node.others.lock();
  if (!stored || !others) return done(removal_while_stopping());
  const bool is_whole = request.size() == 1 + sizeof(std::uint64_t);
  const raft::group_id group{is_whole ? persistence::read_big_endian<std::uint64_t>(request, 1)
                                      : 0};
  const auto step = group.is_none() ? '\0' : request.front();
  if (step == static_cast<char>(removal_step::check)) {
    const auto is_stored = stored->check(group);
    if (!is_stored) return done(raft::unexpected(is_stored.error()));
    return done(response{raft::bytes(std::string(*is_stored ? stores_group : "")), {}, {}});
  }
  if (step != static_cast<char>(removal_step::erase)) {
    return done(raft::unexpected(error{error_code::invalid_argument, "malformed request", {}}));
  }
  stored->erase(group, raft::make_configuration(nodes_to_ask(*others, node.self, asked_nodes::all)),
                [done = std::move(done), monitors = node.monitors, group](const error& e) {
                  if (e.code == error_code::ok) monitors->faults().forget(group);
                  done(e.code == error_code::ok ? result(response{}) : raft::unexpected(e));
                });
}

/// Calls `done` once every node, this one included, has responded or timed out.
void run_removal_round(const removal_parts& node, removal_step step, raft::group_id group,
                       std::function<void(node_replies)> done) {
  const auto others = node.others.lock();
  if (!others) return done({{node.self, removal_while_stopping()}});
  std::string request(1, static_cast<char>(step));
  persistence::append_big_endian(request, group.value());
  const auto timeout = step == removal_step::check ? removal_check_timeout : removal_erase_timeout;
  ask_all(*others, node.self, asked_nodes::all, removal_part, raft::bytes(std::move(request)),
          timeout, std::move(done));
}

/// "node 2: it still registers the group; node 3: it does not respond"; empty if none failed.
std::string removal_failures(const node_replies& results) {
  std::string text;
  for (const auto& [node, outcome] : results) {
    if (outcome) continue;
    text += (text.empty() ? "node " : "; node ") + to_string(node) + ": ";
    switch (outcome.error().code) {
      case error_code::unknown_group:
        text += "it is starting, or runs a release that cannot remove groups";
        break;
      case error_code::unreachable:
      case error_code::read_timed_out:
      case error_code::outcome_unknown:
        text += "it does not respond";
        break;
      default:
        text += outcome.error().message;
    }
  }
  return text;
}

error objection_to_removal(const std::string& name, const node_replies& checks) {
  if (const auto failures = removal_failures(checks); !failures.empty()) {
    return {error_code::refused,
            "group " + name + " was not removed (" + failures +
                "). Every node of the cluster must be running, without the group's processor",
            {}};
  }
  return {};
}

bool is_stored_anywhere(const node_replies& checks) {
  return std::any_of(checks.begin(), checks.end(),
                     [](const auto& check) { return check.second->data.view() == stores_group; });
}

error outcome_of_removal(const std::string& name, bool was_stored, const node_replies& erasures) {
  const auto failures = removal_failures(erasures);
  if (failures.empty()) {
    return was_stored ? error{}
                      : error{error_code::unknown_group, "no node stores a group " + name, {}};
  }
  return {error_code::outcome_unknown,
          "group " + name + " may be only partly removed (" + failures +
              "). Repeat the removal before you register the name again",
          {}};
}

}  // namespace

void serve_removals(const removal_parts& node) {
  node.others.lock()->serve(removal_part, [node](const raft::bytes& request, completion done) {
    take_removal_step(node, request.view(), std::move(done));
  });
}

void remove_everywhere(const removal_parts& node, const std::string& group,
                       std::function<void(error)> done) {
  if (!codec::is_valid_group_name(group)) {
    return done({error_code::invalid_argument, "'" + group + "' is not a valid group name", {}});
  }
  const auto id = codec::stored_id_of(group);
  auto erase = [node, group, id, done = std::move(done)](const node_replies& checks) {
    if (auto why = objection_to_removal(group, checks); why.code != error_code::ok) {
      return done(std::move(why));
    }
    // Also if no node stores it: one that crashed after erasing the log still has its founding.
    const bool was_stored = is_stored_anywhere(checks);
    run_removal_round(node, removal_step::erase, id,
                      [group, was_stored, done](const auto& erasures) {
                        done(outcome_of_removal(group, was_stored, erasures));
                      });
  };
  run_removal_round(node, removal_step::check, id, std::move(erase));
}

}  // namespace troupe::groups
