#include "raft/validation.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <variant>
#include <vector>

#include "raft/bundle.hpp"

namespace troupe::raft {

namespace {

bool is_id_set(const std::vector<node_id>& ids) {
  return (ids.empty() || !ids.front().is_none()) &&
         std::ranges::adjacent_find(ids, std::greater_equal{}) == ids.end();
}

bool is_valid_configuration(const configuration& c) {
  return !c.voters.empty() && is_id_set(c.voters) && is_id_set(c.outgoing) &&
         is_id_set(c.learners) && is_id_set(c.learners_next);
}

/// The entries follow the previous entry and each other, and none is newer than the sender.
bool is_valid_append(const append_request& r, term sender_term) {
  log_index index = r.previous_index;
  term t = r.previous_term;
  if (index.is_none() && !t.is_none()) {
    return false;
  }
  for (const auto& e : r.entries) {
    if (e == nullptr || e->index != next(index) || e->term < t || !has_valid_count(*e)) {
      return false;
    }
    const auto& peers = e->peers;
    if (e->type == entry_type::configuration && !(peers && is_valid_configuration(*peers))) {
      return false;
    }
    index = e->last();
    t = e->term;
  }
  return t <= sender_term;
}

bool is_valid_snapshot(const snapshot_point& point, term sender_term) {
  return point.index.value() < adopted_number_limit && point.term <= sender_term &&
         is_valid_configuration(point.peers);
}

}  // namespace

bool is_valid(const message& m) {
  if (m.from.is_none() || m.from == m.to || m.term.value() >= adopted_number_limit) {
    return false;
  }
  if (const auto* append = std::get_if<append_request>(&m.body)) {
    return is_valid_append(*append, m.term);
  }
  const auto* snapshot = std::get_if<install_snapshot>(&m.body);
  return snapshot == nullptr || is_valid_snapshot(snapshot->point, m.term);
}

}  // namespace troupe::raft
