#include "apps/ctl/local/chaos.hpp"

#include <array>
#include <atomic>
#include <csignal>
#include <iostream>
#include <random>
#include <thread>

#include "apps/ctl/doctor/verdicts.hpp"
#include "apps/ctl/local/faults.hpp"
#include "apps/ctl/local/launcher.hpp"
#include "apps/ctl/local/replica_check.hpp"
#include "apps/ctl/shown_text.hpp"

namespace troupe::apps::local {
namespace {

std::atomic<bool> is_interrupted = false;

/// The first signal must not leave a node down. A second one ends the program.
void catch_first_interrupt() {
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    const auto previous = std::signal(number, [](int received) {
      is_interrupted = true;
      std::signal(received, SIG_DFL);
    });
    if (previous == SIG_IGN) std::signal(number, SIG_IGN);
  }
}

/// Returns the number of faults. Stops at the first from which the cluster does not recover.
int apply_random_faults(fault_injector& injector, const cluster_status& nodes,
                        std::chrono::seconds duration, std::uint32_t seed,
                        std::vector<std::string>& problems) {
  constexpr std::array actions{"kill", "pause", "isolate", "restart"};
  std::mt19937 random(seed);  // Distributions would differ between standard libraries.
  const auto end = cluster_client::clock::now() + duration;
  const auto goes_on = [&] {
    return !is_interrupted && problems.empty() && cluster_client::clock::now() < end;
  };
  const auto step = [&](const char* action, const std::string& target) {
    if (auto done = injector.apply(action, target); !done) problems.push_back(done.error().message);
    for (auto ticks = 10 + (random() % 51); ticks > 0 && goes_on(); --ticks) {
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
  };
  int count = 0;
  for (; goes_on(); ++count) {
    const auto* action = actions.at(random() % actions.size());
    step(action, std::to_string(nodes[random() % nodes.size()].id));
    step("heal", "");
  }
  return count;
}

/// The faults that `doctor` still finds after the time for recovery.
std::vector<std::string> lasting_findings(const session& s) {
  for (const auto deadline = recovery_deadline(s);;) {
    std::vector<std::string> faults;
    if (const auto verdict = health_verdict(s)) {
      for (const auto& found : verdict->at("findings")) {
        if (found.at("notice") == false) faults.push_back(cell(found.at("evidence")));
      }
    } else {
      faults.push_back(verdict.error().message);
    }
    if (faults.empty() || cluster_client::clock::now() > deadline) return faults;
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
  }
}

}  // namespace

outcome run_chaos(session& s, const std::string& launcher, std::chrono::seconds duration,
                  std::uint32_t seed) {
  auto nodes = send_command(launcher, "status");
  if (!nodes) return raft::unexpected(nodes.error());
  std::erase_if(*nodes, [&](const auto& node) { return readiness_of(s, node).is_removed; });
  if (nodes->empty()) return rejected("all nodes were removed from the cluster");
  std::vector<std::string> endpoints;
  for (const auto& node : *nodes) {
    if (node.is_disturbed()) return rejected(node.name() + " is disturbed; run local heal first");
    endpoints.push_back(node.endpoint);
  }
  s.client.use_endpoints(std::move(endpoints));
  // The final check needs these rights.
  if (const auto groups = s.client.send({"GET", "/admin/v1/groups", {}, {}}); !groups) {
    return raft::unexpected(groups.error());
  }

  catch_first_interrupt();
  static_cast<void>(report(s, {{"seed", seed}}, "seed " + std::to_string(seed)));
  std::cout.flush();
  fault_injector injector(s, launcher);
  std::vector<std::string> problems;
  const int faults = apply_random_faults(injector, *nodes, duration, seed, problems);
  if (const auto alive = send_command(launcher, "status"); !alive) {
    return rejected(alive.error().message);
  }

  const auto replicas = check_replicas(s, *nodes);
  std::ranges::copy(replicas.problems, std::back_inserter(problems));
  std::ranges::copy(injector.differences(), std::back_inserter(problems));
  if (problems.empty()) std::ranges::copy(lasting_findings(s), std::back_inserter(problems));
  const auto after = send_command(launcher, "status");
  if (!after) return rejected(after.error().message);
  for (const auto& node : *nodes) {
    const auto* now = find_node(*after, node.id);
    if (now != nullptr && now->exits == node.exits) continue;
    problems.push_back(node.name() + " exited by itself; see " + node.log);
  }

  auto text = "faults: " + std::to_string(faults) +
              ", groups with equal replicas: " + std::to_string(replicas.equal_groups);
  for (const auto& problem : problems) text += "\nproblem: " + printable(problem);
  static_cast<void>(report(
      s, {{"faults", faults}, {"equal_groups", replicas.equal_groups}, {"problems", problems}},
      problems.empty() ? text + "\nthe cluster is healthy" : text));
  if (problems.empty()) return {};
  return rejected("the check failed; --seed " + std::to_string(seed) + " repeats these faults");
}

}  // namespace troupe::apps::local
