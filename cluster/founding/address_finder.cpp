#include "cluster/founding/address_finder.hpp"

#include "actors/logging.hpp"
#include "groups/address.hpp"

namespace troupe::groups {
namespace {

constexpr std::chrono::milliseconds finder_pause{1'000};

struct finder_state {
  static inline const char* name = "address_finder";
  finder_state() = default;
  std::size_t questions = 0;
};

using finder_pointer = actors::woken_actor::stateful_pointer<finder_state>;

/// Only for unreachable nodes, and only if the peer's record is for the same data directory.
void take_addresses(const codec::known_nodes& reported, const node_facts& facts) {
  for (const auto& [id, ours] : facts.nodes->remembered()) {
    const auto at = reported.find(id);
    if (at == reported.end() || id == facts.self || facts.nodes->is_connected(id)) continue;
    const auto& theirs = at->second;
    if (theirs.address == ours.address || !split_address(theirs.address)) continue;
    if (theirs.removed || theirs.added < ours.added) continue;  // its record is stale
    if (ours.birth != 0 && ours.birth != theirs.birth) continue;
    if (!facts.nodes->meet(id, ours.birth, theirs.address)) {
      actors::log_info("node {} has moved to {}", to_string(id), theirs.address);
    }
  }
}

actors::woken_actor::behavior_type make_finder(finder_pointer self,
                                               const std::shared_ptr<const node_facts>& facts,
                                               const std::shared_ptr<actors::peer_links>& links) {
  self->delayed_send(actors::woken_actor(self), finder_pause, actors::woken{});
  return {[=](actors::woken) {
    self->delayed_send(actors::woken_actor(self), finder_pause, actors::woken{});
    auto there = neighbours(facts, links).others();
    const auto unreachable =
        std::erase_if(there, [](const auto& other) { return !other.is_connected; });
    if (unreachable == 0 || there.empty()) return;
    ask_part(*links, there[self->state.questions++ % there.size()].node, addresses_question, {},
             self->clock().now(), finder_pause, [facts](const result& answer) {
               if (!answer) return;
               const auto reported = codec::decode_roster(answer->data.view());
               if (reported) take_addresses(*reported, *facts);
             });
  }};
}

}  // namespace

actors::woken_actor spawn_address_finder(caf::actor_system& system, const node_parts& node) {
  return system.spawn(make_finder, node.facts, node.links);
}

void serve_addresses(neighbours& others, const node_parts& node) {
  others.serve(std::string(addresses_question), [facts = node.facts](const raft::bytes&,
                                                                     const completion& done) {
    auto known = facts->nodes->remembered();
    std::erase_if(known, [&](const auto& each) { return !facts->nodes->is_connected(each.first); });
    done(response{raft::bytes(codec::encode_roster(known)), {}, {}});
  });
}

}  // namespace troupe::groups
