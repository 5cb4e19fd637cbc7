#include "http/admin/change_check.hpp"

#include <utility>

#include "codec/group_name.hpp"
#include "http/admin/membership_body.hpp"
#include "http/wire/error_answer.hpp"
#include "http/wire/json_answer.hpp"
#include "raft/configuration_change.hpp"
#include "raft/majority_check.hpp"

namespace troupe::http {
namespace {

error check_change(const group_change& c, const std::vector<groups::polled_node>& polled) {
  // This node cannot judge a group that it has not joined, or one in the middle of a change.
  if (c.peers.voters.empty() || c.peers.is_joint() != c.wanted.changes.empty()) return {};
  std::vector<raft::node_id> responding;
  for (const auto& node : polled) {
    if (node.counts_in(codec::group_id_of(c.group))) responding.push_back(node.id);
  }
  raft::configuration_change change{
      .transition = c.wanted.transition, .changes = {}, .context = {}};
  std::vector<raft::node_id> promoted;
  for (const auto& each : c.wanted.changes) {
    // With an address this adds a node. If it votes already, the leader changes nothing.
    const bool adds_learner = each.kind == raft::change_kind::add_learner && !each.address.empty();
    if (adds_learner && c.peers.is_voter(each.id)) return {};
    change.changes.push_back({.kind = each.kind, .id = each.id});
    if (each.kind != raft::change_kind::add_voter || c.peers.is_voter(each.id)) continue;
    // A node that comes with an address starts as a learner, and votes only once it responds.
    (each.address.empty() ? promoted : responding).push_back(each.id);
  }
  const auto where = "group '" + c.group + "': ";
  const auto target = raft::next_configuration(c.peers, change);
  if (!target) return {error_code::invalid_argument, where + target.error(), {}};
  const auto check = raft::check_majority(c.peers, *target, responding);
  if (check.result == raft::vote_result::won) return {};
  responding.insert(responding.end(), promoted.begin(), promoted.end());
  const bool awaits_learners =
      raft::check_majority(c.peers, *target, responding).result == raft::vote_result::won;
  return {awaits_learners ? error_code::not_caught_up : error_code::refused,
          where + describe(check),
          {}};
}

}  // namespace

error check_changes(const std::vector<group_change>& changes,
                    const std::vector<groups::polled_node>& responding) {
  for (const auto& each : changes) {
    if (auto why = check_change(each, responding); why.code != error_code::ok) return why;
  }
  return {};
}

void poll_and_check(const node_poller& poll, raft::node_id self, std::vector<group_change> changes,
                    std::function<void(const error&)> done) {
  if (!poll || check_changes(changes, {{self}}).code == error_code::ok) return done({});
  poll([self, changes = std::move(changes),
        done = std::move(done)](std::vector<groups::polled_node> responding) {
    // A node that no peer responds to is partitioned or removed, and its view proves nothing.
    if (responding.empty()) return done({});
    responding.push_back({self});
    done(check_changes(changes, responding));
  });
}

void add_change_check_route(router& routes, const view_ptr& view, const node_poller& poll) {
  /// POST /admin/v1/members/check
  /// Checks a body with `changes` against all groups, and changes nothing. It returns
  /// `{"possible":true}`, `refused`, `invalid_argument`, or `not_caught_up` if only a learner to be
  /// promoted is missing.
  routes.add("POST", "/admin/v1/members/check",
             [view, poll](const exchange_ptr& call, const std::string&) {
               const auto wanted = read_membership(call->request().body);
               if (!wanted) return call->respond(invalid_argument(wanted.error()));
               view->status([call, poll, wanted = *wanted](const node_status& node) {
                 std::vector<group_change> changes;
                 changes.reserve(node.groups.size());
                 for (const auto& g : node.groups) {
                   changes.push_back({.group = g.name, .peers = g.core.peers, .wanted = wanted});
                 }
                 poll_and_check(poll, node.id, std::move(changes), [call](const error& e) {
                   call->post([call, e] {
                     call->respond(e.code == error_code::ok ? json_answer({{"possible", true}})
                                                            : answer_of(e));
                   });
                 });
               });
             });
}

}  // namespace troupe::http
