#include "groups/member/command_checks.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "codec/session_codec.hpp"
#include "groups/member/command_pause.hpp"
#include "persistence/database/cluster_records.hpp"
#include "raft/bundle.hpp"

namespace troupe::groups {
namespace {

/// Only a gate knows which commands delete data.
bool may_use_reserve(const replica_parts& replica, const raft::bytes& command, bool in_session,
                     bool is_leader) {
  const auto& gate = replica.spec.gate;
  const auto& room = *replica.node.room;
  if (!gate || !room.can_delete()) return false;
  if (in_session) {
    const auto inner = codec::decode_session(command);
    return inner && gate->frees_space(inner->command.view());
  }
  // Leaders stop first, or a deletion would wait behind an entry that no follower takes.
  const auto space = room.space();
  const auto kept_bytes = actors::disk_room::reserve_of(space) / (is_leader ? 2 : 4);
  return gate->frees_space(command.view()) ||
         (space.free_bytes >= kept_bytes && gate->finishes_deletion(command.view()));
}

/// Empties the batch. Returns the requests that have time to wait.
std::vector<propose_request> await_opening(const replica_parts& replica,
                                           std::vector<propose_request>& batch) {
  // Longer than the pause between two attempts, so that the caller learns the cause.
  constexpr std::chrono::milliseconds last_attempt{300};
  const auto now = replica.host.system->clock().now();
  std::vector<propose_request> waiting;
  for (auto& r : std::exchange(batch, {})) {
    if (r.deadline > now + last_attempt) {
      waiting.push_back(std::move(r));
      continue;
    }
    r.done->fail(error_code::no_leader, "group '" + replica.spec.name +
                                            "' is closed by a restore until its voters are back");
  }
  return waiting;
}

}  // namespace

void reject_if_disk_is_full(const replica_parts& replica, std::vector<propose_request>& proposals) {
  if (!replica.node.room->is_short() || !replica.leads()) return;
  for (auto& r : std::exchange(proposals, {})) {
    if (may_use_reserve(replica, r.command, r.in_session, true)) {
      proposals.push_back(std::move(r));
      continue;
    }
    r.done->fail(error_code::disk_full, "group '" + replica.spec.name +
                                            "' rejects writes: the disk of node " +
                                            to_string(replica.facts().self) + " is full");
  }
}

bool lacks_space_for(const replica_parts& replica, const raft::message& message) {
  if (!replica.node.room->is_spent()) return false;
  const auto* append = std::get_if<raft::append_request>(&message.body);
  return append != nullptr && std::ranges::any_of(append->entries, [&](const auto& e) {
           const bool in_session = e->type == raft::entry_type::session;
           return is_command(e->type) && raft::any_command(*e, [&](std::string_view command) {
                    return !may_use_reserve(replica, e->data.part(command), in_session, false);
                  });
         });
}

void start_gate(const replica_parts& replica) {
  const auto& gate = replica.spec.gate;
  if (!gate) return;
  gate->configured(replica.core->peers());
  if (auto prefix = gate->cluster_key_prefix(); !prefix.empty()) {
    persistence::declare_cluster_keys(replica.spec.id, std::move(prefix));
  }
}

void connect_gate(const group_spec& spec, actors::fsm_caller_options& caller) {
  caller.may_apply_late = [data = actors::monitored_state::of(caller.data)](const auto&) {
    return data->followers_may_apply_late();
  };
  if (!spec.gate) return;
  caller.may_apply_late = [gate = spec.gate](const raft::entries& committed) {
    return gate->may_apply_late(committed);
  };
  if (!spec.gate->sees_skipped_commands()) return;
  caller.mark_skipped = [gate = spec.gate](const raft::bytes& command, const auto& set_aside) {
    return gate->mark_skipped(command, set_aside);
  };
}

std::vector<propose_request> pass_gate(const replica_parts& replica,
                                       std::vector<propose_request>& batch,
                                       std::vector<raft::bytes>& commands) {
  if (replica.leads() && (replica.is_closed() || command_pause::holds(replica.entry.get()))) {
    return await_opening(replica, batch);
  }
  auto* const gate = replica.spec.gate.get();
  if (gate == nullptr || !replica.leads()) return {};
  const bool in_session = batch.front().in_session;
  if (in_session && gate->allows_sessions()) return {};
  const auto why = in_session ? error{error_code::invalid_argument,
                                      "group '" + replica.spec.name + "' does not support sessions",
                                      {}}
                              : gate->stamp(commands);
  if (why.code == error_code::ok) return {};
  std::vector<propose_request> to_repeat;
  commands.clear();
  for (auto& r : std::exchange(batch, {})) {
    if (!in_session && !gate->needs_stamp(r.command.view())) {
      commands.push_back(r.command);
      batch.push_back(std::move(r));
    } else if (why.code == error_code::no_leader) {
      to_repeat.push_back(std::move(r));
    } else {
      r.done->fail(why.code, why.message);
    }
  }
  return to_repeat;
}

void let_gate_hold_reply(const replica_parts& replica, propose_request& r) {
  auto* const gate = replica.spec.gate.get();
  if (gate == nullptr || r.in_session || !gate->may_hold_reply(r.command)) return;
  auto answer = [promised = r.done](result outcome) { promised->answer(std::move(outcome)); };
  r.done = std::make_shared<actors::promise>(gate->hold_reply(r.deadline, std::move(answer)),
                                             replica_parts::lost_after_append());
}

}  // namespace troupe::groups
