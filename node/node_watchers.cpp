#include "node/node_watchers.hpp"

#include <utility>

#include "actors/contained.hpp"

namespace troupe::groups {

void node_watchers::start(caf::actor_system& system, std::shared_ptr<const node_facts> facts) {
  loop_.start(system, [this, facts = std::move(facts)](clock::time_point /*now*/) {
    auto taken = inbox_.take();
    tried_.merge(taken.tried);
    for (auto& changed : taken.added) watchers_.push_back({std::move(changed)});
    if (!watchers_.empty()) report_changes(*facts);
    return actors::loop_actor::idle;
  });
}

void node_watchers::add(callback changed) {
  inbox_.post([&](mail& m) { m.added.push_back(std::move(changed)); });
}

std::function<void()> node_watchers::reporter_for(raft::node_id peer) const {
  return [inbox = inbox_, peer] { inbox.post([peer](mail& m) { m.tried.insert(peer); }); };
}

void node_watchers::report_changes(const node_facts& facts) {
  const auto members = facts.nodes->addresses();
  std::erase_if(tried_, [&](raft::node_id id) { return !members.contains(id); });
  for (auto& each : watchers_) {
    std::erase_if(each.told, [&](const auto& node) { return !tried_.contains(node.first); });
    for (const auto id : tried_) {
      const bool is_reachable = facts.nodes->is_connected(id);
      const auto told = each.told.find(id);
      if (told != each.told.end() && told->second == is_reachable) continue;
      each.told[id] = is_reachable;
      actors::contained("a callback of watch_nodes()", [&] { each.changed(id, is_reachable); });
    }
  }
}

}  // namespace troupe::groups
