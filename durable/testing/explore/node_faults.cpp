#include "durable/testing/explore/node_faults.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "durable/testing/simulated_cluster.hpp"

namespace troupe::durable::explorer {

void node_faults::begin(const action& fault) {
  const auto length = " for " + duration_text(fault.amount);
  if (fault.kind == action_kind::outage) {
    events_.add_note("all nodes are down" + length);
    for (int node = 1; node <= sim_.nodes(); ++node) crash(node, fault.amount);
    return;
  }
  const int leader = sim_.current_leader(static_cast<int>(fault.index));
  const int node = fault.node != 0 ? static_cast<int>(fault.node) : std::max(leader, 1);
  const auto name = "node " + std::to_string(node) + (node == leader ? ", a leader," : "");
  if (fault.kind == action_kind::crash) {
    events_.add_note(name + " is down" + length);
    crash(node, fault.amount);
  } else if (fault.kind == action_kind::isolate) {
    events_.add_note(name + " is isolated" + length);
    isolated_.insert(node);
    update_links();
    after(fault.amount, [this, node] {
      isolated_.erase(isolated_.find(node));
      update_links();
    });
  } else if (sim_.cluster().node(node).is_running) {
    events_.add_note(name + " is paused" + length);
    sim_.pause(node);
    after(fault.amount, [this, node] { sim_.resume(node); });
  }
}

void node_faults::upgrade(const app& next, std::uint32_t pause_ms) {
  for (int node = 1; node <= sim_.nodes(); ++node) {
    after((node - 1) * pause_ms, [this, &next, node] {
      const auto before = sim_.cluster().active_version();
      sim_.upgrade(node, next);
      const auto active = sim_.cluster().active_version();
      events_.add_note(
          "node " + std::to_string(node) + " is upgraded" +
          (active == before ? "" : "; version " + std::to_string(active) + " is active"));
    });
  }
}

void node_faults::crash(int node, std::uint32_t ms) {
  sim_.kill(node);
  after(ms, [this, node] {
    if (!sim_.cluster().node(node).is_running) sim_.cluster().start(node);
  });
}

void node_faults::update_links() {
  for (int node = 1; node <= sim_.nodes(); ++node) {
    for (int peer = 1; peer < node; ++peer) {
      sim_.cluster().set_link(node, peer, isolated_.contains(node) || isolated_.contains(peer));
    }
  }
}

void node_faults::after(std::uint32_t ms, std::function<void()> task) {
  ++unfinished_;
  sim_.cluster().events().after(std::chrono::milliseconds(ms), [this, task = std::move(task)] {
    --unfinished_;
    task();
  });
}

}  // namespace troupe::durable::explorer
