#include "nacos/naming/copies/owner_copy.hpp"

#include <algorithm>
#include <vector>

namespace troupe::naming {

copy_position owner_copy::position_for(raft::node_id node) const {
  // Only the node that started a full sync can continue it.
  if (in_full_ && source_ != node) return {owner_, 0, false};
  return {owner_, revision_, in_full_};
}

void owner_copy::take(raft::node_id source, const owner_update& update, std::uint64_t now_ms,
                      std::deque<instance_name>& changed) {
  if (update.from_start) {
    begin_full(source);
  } else if ((in_full_ && source_ != source) || update.after > revision_) {
    return;  // a response to a request from before the full sync
  }
  for (const auto& c : update.changes) {
    auto* known = records.find(c.name.service, c.name.address);
    if (!known || known->revision < c.revision) {
      known = &records.put(c, now_ms);
      changed.push_back(c.name);
    }
    known->last_full_sync = full_syncs_;
  }
  revision_ = std::max(revision_, update.revision);
  if (!update.complete) return;
  if (in_full_) finish_full(update, changed);
  was_whole_ = true;
  check_count(update, now_ms);
}

void owner_copy::begin_full(raft::node_id source) {
  in_full_ = true;
  source_ = source;
  revision_ = 0;
  ++full_syncs_;
}

void owner_copy::finish_full(const owner_update& update, std::deque<instance_name>& changed) {
  std::vector<const owner_records::record*> gone;
  records.each_after(0, [&](const auto& r) {
    if (r.revision > update.revision) return false;
    if (r.last_full_sync != full_syncs_) gone.push_back(&r);
    return true;
  });
  for (const auto* r : gone) {
    changed.push_back(r->name());
    records.drop(*r);
  }
  records.begin_at(update.revision);
  in_full_ = false;
}

void owner_copy::check_count(const owner_update& update, std::uint64_t now_ms) {
  // Peers send only the remaining instances of an unresponsive owner, without a count.
  const bool is_rest = update.of.remembered != 0;
  if (is_rest || records.count() == update.count) {
    const auto heard_ms = now_ms - std::min(now_ms, update.of.before_ms);
    confirmed_ms_ = std::max(confirmed_ms_, heard_ms);
    return;
  }
  if (has_asked_again_ && now_ms - asked_again_ms_ < full_sync_pause_ms) return;
  has_asked_again_ = true;
  asked_again_ms_ = now_ms;
  was_whole_ = false;
  revision_ = 0;
}

}  // namespace troupe::naming
