#include "node/node_poll.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "codec/group_name.hpp"
#include "groups/requests/ask_all.hpp"
#include "node/node_internals.hpp"
#include "persistence/big_endian.hpp"

namespace troupe::groups {
namespace {

/// Responds with the big-endian id(8) of each group in which the node can acknowledge entries.
/// unknown_group counts as all groups.
constexpr const char* poll_part = "#poll";

std::string ids_of_running(const std::vector<group_status>& all) {
  std::string ids;
  for (const auto& group : all) {
    if (std::ranges::count(group.problems, problem_kind::conflict, &group_problem::kind) == 0) {
      persistence::append_big_endian(ids, codec::group_id_of(group.name).value());
    }
  }
  return ids;
}

std::set<raft::group_id> polled_groups_in(std::string_view ids) {
  std::set<raft::group_id> groups;
  for (; ids.size() >= sizeof(std::uint64_t); ids.remove_prefix(sizeof(std::uint64_t))) {
    groups.emplace(persistence::read_big_endian<std::uint64_t>(ids));
  }
  return groups;
}

}  // namespace

void serve_polls(node& running) {
  running.inside().others->serve(
      poll_part, [on = &running](const raft::bytes&, completion done) {
        if (on->inside().room->is_spent()) return done(response{});
        on->status([done = std::move(done)](const node_status& status) {
          done(response{raft::bytes(ids_of_running(status.groups)), {}, {}});
        });
      });
}

void poll_nodes(const neighbours& peers, std::chrono::milliseconds timeout,
                std::function<void(std::vector<polled_node>)> done) {
  auto conclude = [done = std::move(done)](const node_replies& replies) {
    std::vector<polled_node> responding;
    for (const auto& [id, reply] : replies) {
      if (reply) {
        responding.push_back({id, polled_groups_in(reply->data.view())});
      } else if (reply.error().code == error_code::unknown_group) {
        responding.push_back({id});
      }
    }
    done(std::move(responding));
  };
  ask_all(peers, {}, asked_nodes::all, poll_part, {}, timeout, std::move(conclude));
}

}  // namespace troupe::groups
