// Entries that a leader adds to its log.
#include "raft/bundle.hpp"
#include "raft/core.hpp"
#include "raft/invariant.hpp"

namespace troupe::raft {

std::optional<refusal> core::refuse_proposal(std::optional<term> expected) const {
  const auto* l = std::get_if<leader_state>(&role_);
  if (l == nullptr) {
    return refuse(refusal_code::not_leader);
  }
  if (!peers().contains(options_.self)) {
    // It leads until its own removal is committed, but knows nobody who would take this.
    auto refused = refuse(refusal_code::not_leader);
    refused.leader = node_id{};
    return refused;
  }
  if (expected && *expected != hard_.term) {
    return refuse(refusal_code::term_mismatch);
  }
  if (!l->transferee.is_none() || is_storage_stalled_) {
    // It would wait here, and its caller with it, when it could go to the next leader.
    return refuse(refusal_code::transferring);
  }
  return std::nullopt;
}

expected<proposed, refusal> core::propose(std::span<const bytes> commands,
                                          std::optional<term> expected_term, entry_type type) {
  RAFT_CHECK(type != entry_type::no_op && type != entry_type::configuration,
             "only the core appends its internal entry types");
  if (auto refused = refuse_proposal(expected_term)) {
    return unexpected{std::move(*refused)};
  }
  std::uint64_t bytes_wanted = 0;
  for (const auto& c : commands) {
    const auto size = c.size() + entry_overhead_bytes;
    if (size > options_.append_bytes_in_flight_max) {
      return unexpected{refuse(refusal_code::too_large)};
    }
    bytes_wanted += size;
  }
  const auto uncommitted = log_.uncommitted_bytes();
  if (uncommitted > 0 && uncommitted + bytes_wanted > options_.uncommitted_bytes_max) {
    return unexpected{refuse(refusal_code::overloaded)};
  }
  const log_index first = next(log_.last());
  const bool bundles = may_bundle_ && is_command(type);
  for (auto rest = commands; !rest.empty();) {
    const auto count = bundles ? count_for_entry(rest, options_.append_bytes_max) : 1;
    append_own(type, data_for_entry(rest.first(count)), std::nullopt, count);
    rest = rest.subspan(count);
  }
  if (!commands.empty()) {
    disturb();
    broadcast_append(*leading());
  }
  return proposed{.term = hard_.term, .first = first, .last = log_.last()};
}

bool core::leap_to(log_index last) {
  if (refuse_proposal(std::nullopt)) return false;
  if (last <= log_.last()) return true;
  append_own(entry_type::leap, {}, std::nullopt, distance(log_.last(), last));
  disturb();
  broadcast_append(*leading());
  return true;
}

void core::append_own(entry_type type, bytes data, std::optional<configuration> peers,
                      std::uint64_t count) {
  auto e = std::make_shared<entry>();
  e->term = hard_.term;
  e->index = next(log_.last());
  e->type = type;
  e->data = std::move(data);
  e->peers = std::move(peers);
  e->count = count;
  e->checksum = options_.checksum_of == nullptr ? 0 : options_.checksum_of(*e);
  append_entry(std::move(e));
}

void core::append_entry(entry_ptr e) {
  const entry& appended = *e;  // the log holds it from here on
  log_.append(std::move(e));
  if (appended.type == entry_type::configuration) {
    configurations_.append(appended.index, *appended.peers);
    configuration_changed();
  }
}

}  // namespace troupe::raft
