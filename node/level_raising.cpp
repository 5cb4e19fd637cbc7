#include "node/level_raising.hpp"

#include <algorithm>
#include <charconv>
#include <map>
#include <string>
#include <utility>

#include "actors/gather.hpp"
#include "actors/logging.hpp"
#include "actors/recent_events.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

/// The payload is a level_step and a level, one byte each.
constexpr const char* level_part = "#level";
enum class level_step : char { check = '?', adopt = '!' };

/// Precedes the level in the message of rejection_reason::old_level, in every release.
constexpr std::string_view cluster_level_prefix = "the cluster uses feature level ";

using failed_nodes = std::map<raft::node_id, error>;

raft::bytes level_request(level_step step, codec::group_level level) {
  return raft::bytes(std::string{static_cast<char>(step), static_cast<char>(level)});
}

void announce_level(const node::internals& node, codec::group_level level) {
  if (level <= node.facts->nodes->agreed()) return;
  actors::log_info("the cluster moves to feature level {}; older releases can no longer join",
                   static_cast<std::uint32_t>(level));
  actors::note_event(actors::event_kind::level, std::to_string(static_cast<std::uint32_t>(level)));
  node.facts->nodes->agreed(level);
  node.link_changes->look_again();  // a quiesced leader has no timer that checks the level
}

void ask_all_for_level(const node::internals& via, level_step step,
                       std::function<void(failed_nodes)> done) {
  const actors::gather<failed_nodes> failed(std::move(done));
  const auto request = level_request(step, codec::newest_group_level);
  const auto note = [&failed](raft::node_id id) {
    return [failed, id](const result& reply) {
      if (!reply) failed.update([&](auto& all) { all.emplace(id, reply.error()); });
    };
  };
  via.others->answer(level_part, request, note(via.facts->self));
  for (const auto& other : via.others->others()) {
    via.others->ask(other.node, level_part, request, via.options.election_timeout,
                    note(other.node));
  }
}

error why_level_stays(const failed_nodes& failed) {
  std::vector<raft::node_id> older;
  std::vector<raft::node_id> absent;
  for (const auto& [id, why] : failed) {
    (why.code == error_code::refused ? older : absent).push_back(id);
  }
  if (!older.empty()) {
    return {error_code::refused,
            "an older release runs on " + node_names(older) + "; upgrade every node first",
            {}};
  }
  return {error_code::unreachable,
          "no response from " + node_names(absent) +
              ", which may have an older release; start every node, or remove those that are lost",
          {}};
}

error unconfirmed_level(const failed_nodes& failed) {
  if (failed.empty()) return {};
  const auto& [id, why] = *failed.begin();
  return {error_code::outcome_unknown,
          "the level is rising, but node " + to_string(id) +
              " has not confirmed it: " + why.message + "; repeat the request",
          {}};
}

/// Whether this node has worked with the data directory that `peer` has now. A recorded storage ID
/// is not enough: any node that an operator adds can get one recorded, but it never becomes a voter
/// if it belongs to another cluster.
bool is_known_voter(const node::internals& node, raft::node_id peer, std::uint64_t storage) {
  const auto& nodes = *node.facts->nodes;
  const auto votes_in = [&](const auto& group) {
    return nodes.configuration_of(group->id()).is_voter(peer);
  };
  return storage != 0 && nodes.remembered()[peer].birth == storage &&
         std::ranges::any_of(node.groups->all(), votes_in);
}

}  // namespace

void serve_levels(node::internals& on) {
  on.others->serve(level_part, [&on](const raft::bytes& payload, const completion& done) {
    const auto request = payload.view();
    const auto level = codec::group_level{
        request.size() == 2 ? static_cast<std::uint8_t>(request.back()) : UINT32_MAX};
    if (level > codec::newest_group_level) {
      return done(raft::unexpected(error{error_code::refused, "unknown feature level", {}}));
    }
    if (level_step{request.front()} == level_step::adopt) announce_level(on, level);
    done(response{});
  });
}

void raise_cluster_level(node& via, std::function<void(const error&)> done) {
  ask_all_for_level(
      via.inside(), level_step::check,
      [weak = via.inside().weak_from_this(), done = std::move(done)](const failed_nodes& failed) {
        if (!failed.empty()) return done(why_level_stays(failed));
        const auto inside = weak.lock();
        if (!inside) return done({error_code::shutting_down, "the node is stopping", {}});
        ask_all_for_level(*inside, level_step::adopt,
                          [done](const failed_nodes& late) { done(unconfirmed_level(late)); });
      });
}

void adopt_level(const node::internals& on, codec::group_level level) {
  on.others->answer(level_part, level_request(level_step::adopt, level), [](const result&) {});
}

void adopt_level_of(node::internals& on, raft::node_id peer, const codec::hello_reply& rejection) {
  const auto& text = rejection.message;
  const auto at = text.find(cluster_level_prefix);
  if (at == std::string::npos || rejection.node != peer) return;
  std::uint8_t level = 0;
  const auto read = std::from_chars(text.data() + at + cluster_level_prefix.size(),
                                    text.data() + text.size(), level);
  if (read.ec != std::errc{} || codec::group_level{level} > codec::newest_group_level) return;
  const introduction from{peer, rejection.birth, rejection.level, rejection.lineage};
  const auto adopt = [&on, from, level] {
    if (!on.facts->nodes->admit(from)) adopt_level(on, codec::group_level{level});
  };
  // The peer may belong to another cluster of the same name, and the lineages need not show that:
  // this node may have none for the directory yet. An empty node has no rollback to lose.
  if (is_known_voter(on, peer, rejection.birth)) return adopt();
  actors::spawn_blocking(on.system(), [&on, adopt] {
    if (!on.log->has_history()) adopt();
  });
}

}  // namespace troupe::groups
