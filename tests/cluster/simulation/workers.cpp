#include "tests/cluster/simulation/workers.hpp"

#include <algorithm>
#include <utility>

#include "node/worker_apps.hpp"

namespace troupe::simulated {
namespace {

using final_responses = std::map<node_id, groups::registration_result>;

/// Sends the request to all nodes at once, and repeats it wherever a worker would.
final_responses register_at(cluster& c, const groups::worker_app_request& wanted,
                            const node_set& via) {
  const auto responses = std::make_shared<final_responses>();
  for (const auto end = c.w.now() + patience; responses->size() < via.size(); c.w.pass(timeout)) {
    require(c.w.now() < end, "a registration of " + wanted.name + " never ends");
    for (const auto id : c.w.running()) {
      if (!via.contains(id) || responses->contains(id)) continue;
      c.w.on(id, [&](const node_access& n) {
        groups::register_worker_app(n.self, wanted, [responses, id](auto response) {
          const auto code = response ? error_code::ok : response.error().code;
          if (code == error_code::ok || code == error_code::refused ||
              code == error_code::unknown_group) {
            responses->emplace(id, std::move(response));
          }
        });
      });
    }
  }
  return *responses;
}

}  // namespace

void register_workers(cluster& c, const std::string& name, const node_set& via) {
  c.w.note("workers register " + name);
  const placement::app_record unknown{name, 1U << c.w.below(3)};
  auto app = c.worker_apps.contains(name) ? c.worker_apps.at(name) : unknown;
  for (const auto& [id, response] : register_at(c, {name, app.shard_count}, via)) {
    if (!response) throw violation("a registration fails: " + response.error().message);
    if (app.registration == 0) app.registration = *response;
    require(*response == app.registration, "split: " + name + " has two registrations");
  }
  c.worker_apps[name] = app;
}

void remove_worker_app(cluster& c, const std::string& name, const node_set& via) {
  const auto app = c.worker_apps.extract(name).mapped();
  c.w.pass(3 * timeout);  // for the clients' last writes to it
  const auto state = c.directory_on(*via.begin());
  for (const auto& [id, group] : state->groups) {
    if (group.app == name) c.writes.retire(group.name, id);
  }
  const auto absent = std::ranges::find_if(c.members, [&](auto id) { return !via.contains(id); });
  const auto remove = [&](const node_access& n, const auto& done) {
    n.directory.propose(placement::remove_app{name}, std::nullopt, [done](const auto& r) {
      // An earlier attempt may have been applied.
      const bool is_gone =
          r.rejection && r.rejection->code == placement::rejection_code::unknown_app;
      done(is_gone ? error{} : r.why);
    });
  };
  c.insist("app remove " + name, remove, absent == c.members.end() ? node_id{} : *absent);
  const auto is_known_to_all = [&] {
    return std::ranges::none_of(
        via, [&](node_id id) { return c.directory_on(id)->apps.contains(name); });
  };
  require(c.w.pass_until(is_known_to_all, patience), "a node never learns of the removal");
  for (const auto& [id, response] :
       register_at(c, {name, app.shard_count, app.registration}, via)) {
    require(!response && response.error().code == error_code::unknown_group,
            "a running worker registers " + name + " again after its removal");
  }
}

}  // namespace troupe::simulated
