#include "actors/applying/own_entries.hpp"

#include <algorithm>

#include "actors/applying/control_entry.hpp"
#include "persistence/group_agreement.hpp"
#include "persistence/group_foundings.hpp"

namespace troupe::actors {

reply apply_own_entry(persistence::state_batch& own, const raft::entry& e) {
  if (e.type == raft::entry_type::control) return apply_control(own, e);
  if (e.type == raft::entry_type::level) {
    if (const auto said = codec::decode_agreement(e.data.view())) persistence::agree(own, *said);
  } else if (e.type == raft::entry_type::founding) {
    persistence::record_foundings(own, e.data.view());
  } else if (e.peers && !e.data.empty()) {
    own.put(address_book_key, e.data.view());
  }
  return reply::ok();
}

void report_own_entry(const member_actor& member, const persistence::group_state& data,
                      const raft::entry& e) {
  if (e.peers) {
    send(member, reconfigured{*e.peers, e.data});
  } else if (e.type == raft::entry_type::level) {
    // A halted replica has not stored it.
    auto agreed = persistence::agreement_of(*data.own_view());
    if (const auto said = codec::decode_agreement(e.data.view())) {
      agreed.level = std::max(agreed.level, said->level);
    }
    send(member, level_agreed{agreed});
  } else if (e.type == raft::entry_type::founding) {
    // The level is unchanged, but this makes the replica report its foundings.
    send(member, level_agreed{persistence::agreement_of(*data.own_view())});
  }
}

}  // namespace troupe::actors
