#include "backup/restored_data.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <map>
#include <span>
#include <thread>
#include <utility>

#include "backup/awaited.hpp"
#include "backup/cluster_survey.hpp"
#include "backup/restored_state.hpp"
#include "groups/replicas/problems.hpp"
#include "node/node_internals.hpp"
#include "persistence/database/cluster_records.hpp"
#include "persistence/database/state_keys.hpp"
#include "persistence/wording.hpp"

namespace troupe::groups {
namespace {

/// Well below the timeout of a request from another node.
constexpr std::chrono::milliseconds committed_state_timeout{4'000};
constexpr std::chrono::milliseconds committed_state_poll{20};
constexpr std::size_t barriers_in_flight_max = 256;

/// Waits until the replicas have applied all that their groups had committed. Unless
/// `needs_all`, a kind's group may lack a leader, and any replica may be loading.
error await_committed_state(node& on, std::span<const group_entry_ptr> replicas,
                            clock::time_point end, bool needs_all) {
  error why;
  const auto fail = [&why](const group_entry& group, const std::string& cause) {
    why = {error_code::no_leader,
           "cannot tell whether group " + group.name() + " has data: " + cause + "; try again",
           {}};
  };
  std::map<raft::group_id, raft::log_index> behind;
  // A barrier fails at once while its group elects a leader, as it does just after a restore.
  for (std::vector asked(replicas.begin(), replicas.end()); !asked.empty();) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(end - clock::now());
    std::vector<awaited<result>> barriers(asked.size());
    for (std::size_t i = 0; i < asked.size(); ++i) {
      on.inside().backend->barrier(asked[i]->exact_name(), left, barriers[i].taker());
    }
    for (auto barrier = barriers.begin(); const auto& replica : std::exchange(asked, {})) {
      const auto read = (barrier++)->wait(raft::unexpected(no_response()), left);
      if (read) behind.emplace(replica->id(), read->index);
      if (read || (!needs_all && replica->is_of_kind())) continue;
      const bool has_time = clock::now() + (2 * committed_state_poll) < end;
      has_time ? asked.push_back(replica) : fail(*replica, read.error().message);
    }
    if (!asked.empty()) std::this_thread::sleep_for(committed_state_poll);
  }
  // Also if a group without a leader has used up the time.
  end = std::max(end, clock::now() + (committed_state_timeout / 4));
  for (; !behind.empty() && clock::now() < end; std::this_thread::sleep_for(committed_state_poll)) {
    std::vector<raft::group_id> ids;
    ids.reserve(behind.size());
    for (const auto& [id, index] : behind) ids.push_back(id);
    const auto statuses = local_statuses(on, ids);
    std::erase_if(behind, [&](const auto& each) {
      const auto now = statuses.find(each.first);
      return now == statuses.end() ? !needs_all : now->second.core.applied >= each.second;
    });
    if (behind.empty()) break;
  }
  for (const auto& replica : replicas) {
    if (!behind.contains(replica->id())) continue;
    fail(*replica, "node " + to_string(on.inside().facts->self) + " is still catching up");
  }
  return why;
}

}  // namespace

std::string encode_restore_record(const restore_record& record) {
  return to_string(record.at) + " " + record.origin;
}

restore_record decode_restore_record(std::string_view value) {
  const auto space = value.find(' ');
  if (space == std::string_view::npos) return {};
  std::uint64_t at = 0;
  const auto digits = value.substr(0, space);
  const auto [end, failure] = std::from_chars(digits.data(), digits.data() + digits.size(), at);
  if (failure != std::errc{} || end != digits.data() + digits.size()) return {};
  return {raft::log_index{at}, std::string(value.substr(space + 1))};
}

raft::expected<restore_record, error> restore_record_of(const state_copies& states,
                                                        raft::group_id group) {
  const auto state = states.pin(group);
  if (!state) return raft::unexpected(state.error());
  if (!state->records) return restore_record{};
  const auto value = state->records->get(static_cast<char>(persistence::state_space::own) +
                                         std::string(persistence::restore_record_key));
  const auto read = state->records->read_status();
  if (read.ok()) return decode_restore_record(value.value_or(""));
  return raft::unexpected(error{error_code::storage_failed, read.message(), {}});
}

error check_replica_is_empty(node& on, const state_copies& states, raft::group_id group,
                             const std::string& name) {
  const auto has_data = has_own_data(states, group);
  if (!has_data) return has_data.error();
  const auto entry = on.inside().groups->find(group);
  // Such a replica passes over entries without applying them.
  const bool is_faulty = entry && is_out_of_service(entry->monitor()->state());
  if (!*has_data && !is_faulty) return {};
  auto why = "group " + name +
             (*has_data ? " has data already: " : " has a faulty replica, and may have data: ");
  why += entry && entry->is_of_kind() ? "restore it under an unused name with " +
                                            persistence::worded("--as", "restore_options::as")
                                      : "restore into a new cluster";
  why += ", or use " + persistence::worded("--replace", "restore_options::replace") +
         " to discard the groups' data";
  return {*has_data ? error_code::refused : error_code::no_leader, std::move(why), {}};
}

error check_is_current(node& on, const state_copies& states, const restore_plan& plan) {
  for (std::span rest(plan.groups); !rest.empty();) {
    const auto batch = rest.first(std::min(rest.size(), barriers_in_flight_max));
    rest = rest.subspan(batch.size());
    std::vector<group_entry_ptr> replicas;
    std::vector<raft::log_index> restored_at;
    for (const auto& group : batch) {
      auto entry = on.inside().groups->find(group.name);
      if (!entry) continue;
      replicas.push_back(std::move(entry));
      restored_at.push_back(group.at);
    }
    const auto end = clock::now() + committed_state_timeout;
    auto unknown = await_committed_state(on, replicas, end, true);
    if (unknown.code != error_code::ok) return unknown;
    for (std::size_t i = 0; i < replicas.size(); ++i) {
      const auto record = restore_record_of(states, replicas[i]->id());
      if (!record) return record.error();
      if (plan.has_records ? record->at == restored_at[i] : record->at <= restored_at[i]) continue;
      return {error_code::refused, "group " + replicas[i]->name() + " has another state", {}};
    }
  }
  return {};
}

error check_groups_are_empty(node& on, const state_copies& states,
                             const std::vector<std::string>& groups, const std::string& origin) {
  std::vector<group_entry_ptr> replicas;
  for (const auto& name : groups) {
    // A kind's group may have just been created or removed.
    if (auto entry = on.inside().groups->find(name)) replicas.push_back(std::move(entry));
  }
  // If the time does not suffice for thousands of groups, their last check still protects them.
  std::ranges::stable_partition(replicas, [](const auto& each) { return !each->is_of_kind(); });
  const auto end = clock::now() + committed_state_timeout;
  error unknown;
  for (std::span rest(replicas); !rest.empty();) {
    const auto batch = rest.first(std::min(rest.size(), barriers_in_flight_max));
    rest = rest.subspan(batch.size());
    if (clock::now() < end) {
      unknown = await_committed_state(on, batch, end, false);
    } else if (!batch.front()->is_of_kind()) {
      unknown = {error_code::no_leader, "the groups respond too slowly; try again", {}};
    }
    for (const auto& replica : batch) {
      const auto record = restore_record_of(states, replica->id());
      if (!record) return record.error();
      if (record->is_from(origin)) continue;
      auto why = check_replica_is_empty(on, states, replica->id(), replica->name());
      if (why.code != error_code::ok) return why;
    }
    if (unknown.code != error_code::ok) break;
  }
  return unknown;
}

}  // namespace troupe::groups
