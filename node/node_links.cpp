// How a node connects to its peers: the listener, the outgoing links and their handshakes.

#include <algorithm>

#include "actors/links/memory_budget.hpp"
#include "actors/logging.hpp"
#include "cluster/founding/roster_keeper.hpp"
#include "cluster/planning/group_changer.hpp"
#include "codec/cluster_name.hpp"
#include "node/level_raising.hpp"
#include "node/node_internals.hpp"
#include "persistence/memory_share.hpp"
#include "persistence/memory_wait.hpp"

namespace troupe {
namespace {

constexpr int pings_per_timeout = 5;
/// After this many rejections the reconnect backoff exceeds half a second.
constexpr std::uint32_t rejections_before_transfer = 6;
/// As when node::open() fails for the same reason.
constexpr int exit_unprotected = 3;

void log_if_fenced(const groups::node_facts& facts) {
  const auto rescuer = facts.nodes->fenced_by();
  if (!rescuer.is_none()) actors::log_critical("{}", groups::why_fenced(facts.self, rescuer));
}

/// Each replica restarts, and finds the fence. So does each link, which then accepts no peer.
void stop_serving(const groups::node_parts& node) {
  log_if_fenced(*node.facts);
  for (const auto& entry : node.groups->all()) {
    entry->set_takes_part(false);
    if (const auto member = entry->actor()) actors::send_urgent(*member, actors::due{});
  }
  for (const auto& [id, known] : node.facts->nodes->remembered()) {
    if (const auto link = node.links->find(id)) actors::kill(*link);
  }
}

}  // namespace

std::optional<start_failure> node::internals::listen() {
  auto rescues = groups::read_rescues(options.data_directory, {options.id, facts->birth});
  if (!rescues) return start_failure{"data-dir", rescues.error()};
  nodes_->set_rescues(std::move(*rescues));
  log_if_fenced(*facts);

  const auto at = *groups::split_address(options.listen);
  actors::listener_options l;
  l.queues = figures->queues;
  l.host = at.host;
  l.port = static_cast<std::uint16_t>(std::stoul(at.port));
  l.member_silence_max_ms = static_cast<std::uint32_t>(options.election_timeout.count());
  l.identity.cluster = codec::full_cluster_name(options.cluster, options.variant);
  l.identity.node = options.id;
  l.identity.incarnation = incarnation;
  l.identity.birth = directory_->birth();
  l.identity.level = options.level_max;
  l.level = [known = facts] { return std::max(known->level_max, known->nodes->agreed()); };
  l.connections_max = options.clients_max + actors::listener_options::members_room_max;
  l.clients_max = options.clients_max;
  l.tls = options.tls;
  l.guard = protection_;
  l.hosts_of = [nodes = nodes_, last_met_at = last_met_at_,
                at_start = nodes_->remembered()](raft::node_id n) {
    std::vector<std::string> hosts;
    if (!nodes->contains(n)) return hosts;
    if (const auto its = groups::split_address(nodes->address_of(n))) hosts.push_back(its->host);
    // Not once the node has been replaced: its former host is no longer trusted.
    if (last_met_at.contains(n) && nodes->remembered()[n].added == at_start.at(n).added) {
      hosts.push_back(last_met_at.at(n).host);
    }
    return hosts;
  };
  l.rescue_notice_for = [nodes = nodes_](const codec::hello& said) {
    return nodes->notice_for({said.node, said.birth});
  };
  l.check_client = options.check_client;
  persistence::let_allocations_wait();
  if (!options.client_memory) {
    options.client_memory =
        std::make_shared<actors::memory_budget>(persistence::client_memory_share());
  }
  l.client_memory = options.client_memory;
  backend->waits()->count_in(options.client_memory, *figures->queues);
  inbound = std::make_shared<groups::inbound_service>(facts, groups, backend, intake, others);
  inbound->serve_catalog(std::bind_front(&groups::group_changer::ask, changer));
  if (simulator_ != nullptr) {
    simulator_->listen(l.identity, inbound);
    return std::nullopt;
  }
  listener = std::make_unique<actors::peer_listener>(io, std::move(l), inbound);
  const auto failed = listener->start();
  if (failed.empty()) return std::nullopt;
  return start_failure{"listen", "cannot listen on " + options.listen + ": " + failed +
                                     "; stop the process that uses it or give another address"};
}

actors::peer_link_actor node::internals::link_to(raft::node_id peer,
                                                 const actors::ticker_actor& ticker) {
  const auto address = *groups::split_address(facts->address_of(peer));
  actors::peer_link_options l;
  l.queues = figures->queues;
  l.peer = peer;
  l.host = address.host;
  l.port = address.port;
  if (const auto last = last_met_at_.find(peer); last != last_met_at_.end()) l.or_at = last->second;
  l.is_address_confirmed = [nodes = nodes_, peer, at = facts->address_of(peer)] {
    return std::ranges::any_of(nodes->claims(std::chrono::steady_clock::now()),
                               [&](const auto& c) { return c.node == peer && c.address == at; });
  };
  l.hello.cluster = codec::full_cluster_name(options.cluster, options.variant);
  l.hello.node = options.id;
  l.hello.target = peer;
  l.hello.incarnation = incarnation;
  l.hello.address = facts->address_of(options.id);
  l.hello.birth = directory_->birth();
  l.hello.level = options.level_max;
  l.level = [known = facts] { return std::max(known->level_max, known->nodes->agreed()); };
  l.cluster_id = [nodes = nodes_] { return nodes->cluster_id(); };
  l.io = &io;
  if (simulator_ != nullptr) l.dial = std::bind_front(&node_simulator::dial, simulator_);
  l.tls = actors::for_dialing(options.tls);
  l.guard = protection_;
  l.line = std::make_shared<actors::direct_line>();
  links->put_line(peer, l.line);
  // The link watches the peer for all groups, including quiesced ones: an unreachable node is
  // detected as soon as its followers would time out.
  l.ping_interval = options.election_timeout / pings_per_timeout;
  l.suspect_after = l.ping_interval * (pings_per_timeout - 1);
  l.ticker = ticker;
  l.lost = [this, peer](std::optional<raft::group_id> group) { messages_lost(peer, group); };
  watch_handshakes(l);
  l.gone = [events = link_changes, peer] { events->gone(peer); };
  l.contact = [noted = history, peer](bool is_up, groups::node_history::time_point since) {
    noted->set_contact(peer, is_up, since);
  };
  link_changes->set_connected(peer, false);
  l.contact(false, std::chrono::steady_clock::now());  // a link that has exited reports nothing
  return actors::spawn_peer_link(*system_, std::move(l));
}

void node::internals::watch_handshakes(actors::peer_link_options& link) {
  using groups::reach;
  const auto peer = link.peer;
  // Whether the peer has responded to the current attempt. Only the link's strand uses it.
  const auto has_responded = std::make_shared<bool>(false);
  const auto reject = [nodes = nodes_, peer](groups::rejection why) {
    why.address = nodes->address_of(peer);
    nodes->note(std::move(why));
    nodes->reached(peer, reach::rejection);
  };
  link.tls_failed = [reject, has_responded, peer](const std::string& why) {
    *has_responded = true;
    actors::log_warning("{}", why);
    reject({peer, {}, false, groups::rejection_reason::other, why});
  };
  link.accept = [nodes = nodes_, reject, has_responded, peer](const codec::hello_reply& reply) {
    *has_responded = true;
    auto rejected = nodes->admit({peer, reply.birth, reply.level, reply.lineage});
    if (!rejected) return true;
    if (rejected->reason == groups::rejection_reason::old_level) {
      actors::log_warning("{}", rejected->message);  // a warning is not repeated at each attempt
    } else if (nodes->fenced_by().is_none()) {
      actors::log_error("{}", rejected->message);
    }
    reject(std::move(*rejected));
    return false;
  };
  link.refused = [this, has_responded, peer](const codec::hello_reply& reply) {
    *has_responded = true;
    if (const auto why = protection_->rejected_by(peer, reply)) give_up(*why, exit_unprotected);
    groups::adopt_level_of(*this, peer, reply);
    refused_by(peer, reply);
  };
  const auto tell_watchers = watchers.reporter_for(peer);
  link.opened = [nodes = nodes_, events = link_changes, protection = protection_, tell_watchers,
                 peer](const auto& reply) {
    protection->accepted_by(peer);
    nodes->connected(peer, reply.level);
    events->set_connected(peer, true);
    tell_watchers();
  };
  link.closed = [nodes = nodes_, events = link_changes, peer] {
    nodes->disconnected(peer);
    events->set_connected(peer, false);
  };
  link.attempt_ended = [nodes = nodes_, protection = protection_, has_responded, tell_watchers,
                        peer] {
    if (!std::exchange(*has_responded, false)) nodes->reached(peer, reach::unreachable);
    protection->review();
    tell_watchers();
  };
}

/// Each replica decides for itself what a rejection means: see groups/peers/standing.hpp.
void node::internals::refused_by(raft::node_id peer, const codec::hello_reply& reply) {
  if (nodes_->fence_if_given_up(peer, reply, facts->birth)) stop_serving(*this);
  const auto in_a_row = nodes_->rejected_by(peer, reply);
  const bool is_about_us = groups::reason_of(reply.code) != groups::rejection_reason::other;
  // The peer may be checking our certificate against the host of the node that this one replaced.
  const bool is_over_tls = reply.code == error_code::refused && actors::for_dialing(options.tls);
  if (is_about_us && in_a_row == 1) messages_lost(peer, std::nullopt);
  if ((is_about_us || is_over_tls) && in_a_row % rejections_before_transfer == 0) {
    let_another_lead_for(peer);
  }
}

void node::internals::messages_lost(raft::node_id peer, std::optional<raft::group_id> group) {
  if (!group) return link_changes->messages_lost(peer);
  const auto entry = groups->find(*group);
  const auto member = entry ? entry->actor() : std::nullopt;
  if (member) actors::send(*member, actors::peer_lost{peer});
}

}  // namespace troupe
