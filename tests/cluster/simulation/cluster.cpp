#include "tests/cluster/simulation/cluster.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "codec/group_name.hpp"
#include "node/node_membership.hpp"

namespace troupe::simulated {

void require(bool holds, const std::string& otherwise) {
  if (!holds) throw violation(otherwise);
}

std::string joined(const names& all) {
  std::string text;
  for (const auto& name : all) text += (text.empty() ? "" : ", ") + name;
  return text;
}

cluster::cluster(std::uint64_t seed, bool is_verbose)
    : writes([this](const std::string& why) { w.fail(why); }),
      banks([this](const std::string& why) { w.fail(why); }),
      w(seed, is_verbose, [this](const std::string& group, raft::group_id id) {
        return group.starts_with("bank:") ? banks.make_processor(group, id)
                                          : writes.make_processor(group, id);
      }) {}

void cluster::found(bool enables_placement, bool has_workers) {
  const bool has_actors = w.below(4) == 0;
  // Cluster time needs two clocks that agree.
  if (has_actors || has_workers || writes.now) w.clock_spread = std::chrono::milliseconds{500};
  w.has_real_workers = has_workers;
  const auto processors = w.below(4);
  if (processors > 0) wanted.processors.insert("orders");
  if (processors > 1) wanted.processors.insert("accounts");
  wanted.apps["shop"] = {.shards = w.below(2) == 0 ? 2U : 4U, .has_actors = has_actors};
  const std::uint64_t size = std::to_array({3, 3, 4, 4, 4, 5}).at(w.below(6));
  for (std::uint64_t id = 1; id <= size; ++id) members.emplace(id);
  founders_ = members;
  for (const auto id : members) {
    installed[id] = wanted;
    start(id);
    w.pass(w.up_to(timeout / 4));
  }
  const auto is_founded = [this] {
    const auto state = directory_on(*members.begin());
    return state->groups.size() == groups().size() && state->nodes.size() == members.size();
  };
  require(w.pass_until(is_founded, patience), "the cluster is not founded");
  if (enables_placement) {
    propose(placement::enable_placement{3, std::uint64_t{repair_after.count()}});
  }
  if (has_workers) {
    fleet.emplace(w, relay_app{"post", 2});
    fleet->start_one();
    fleet->start_one();
    require(w.pass_until([this] { return fleet->registration() != 0; }, patience),
            "no worker can register");
  }
  keep_writing();
  watch_lost_nodes();
}

// ---- nodes --------------------------------------------------------------------------------------

void cluster::start(node_id id) {
  const bool joins = joiners.contains(id);
  w.start_program(id, installed.at(id), joins ? members : founders_, joins);
}

void cluster::restart(node_id id, const program& runs) {
  if (w.running().contains(id)) w.crash(id);
  installed[id] = runs;
  start(id);
}

void cluster::destroy(node_id id) {
  if (w.running().contains(id)) w.crash(id);
  w.erase_disk(id);
  destroyed.insert(id);
}

void cluster::add_node(node_id id) {
  insist("member add " + to_string(id), [id](const node_access& n, const auto& done) {
    groups::add_node(n.self, id, world::address_of(id), done);
  });
  members.insert(id);
  joiners.insert(id);
  installed.try_emplace(id, wanted);
}

node_id cluster::unused_id() const {
  return node_id{installed.rbegin()->first.value() + 1};
}

// ---- requests -----------------------------------------------------------------------------------

void cluster::insist(const std::string& what, const request& send, node_id avoided) {
  w.note(what);
  error why;
  for (const auto end = w.now() + patience; w.now() < end; w.pass(timeout / 2)) {
    auto endpoints = w.running();
    std::erase_if(endpoints, [&](node_id id) {
      return id == avoided || !members.contains(id) || destroyed.contains(id);
    });
    why = ask<error>(w.one_of(endpoints), send)
              .value_or(error{error_code::outcome_unknown, "no response", {}});
    if (why.code == error_code::ok) return;
  }
  throw violation(what + " fails: " + why.message);
}

void cluster::propose(const placement::command& command) {
  insist("directory command " + std::to_string(command.index()),
         [&](const node_access& n, const auto& done) {
           n.directory.propose(command, std::nullopt, [done](const auto& r) { done(r.why); });
         });
}

std::shared_ptr<const placement::directory> cluster::directory_on(node_id id) {
  std::shared_ptr<const placement::directory> state;
  w.on(id, [&](const node_access& n) { state = n.directory.snapshot(); });
  return state;
}

std::vector<std::string> cluster::not_ready(node_id id) {
  return ask<std::vector<std::string>>(id,
                                       [](auto& n, const auto& done) { n.self.readiness(done); })
      .value();
}

// ---- clients ------------------------------------------------------------------------------------

names cluster::groups() const {
  auto all = wanted.processors;
  all.emplace(codec::directory_group_name);
  all.insert(tenants.begin(), tenants.end());
  for (const auto& [name, app] : wanted.apps) {
    for (std::uint32_t shard = 0; shard < app.shards; ++shard) {
      all.insert(codec::shard_group_name(name, shard, app.shards));
    }
  }
  for (const auto& [name, app] : worker_apps) {
    for (std::uint32_t shard = 0; shard < app.shard_count; ++shard) {
      all.insert(codec::shard_group_name(name, shard, app.shard_count));
    }
  }
  return all;
}

names cluster::shards_of_fleet() const {
  names all;
  for (std::uint32_t shard = 0; fleet && shard < fleet->app().shards; ++shard) {
    all.insert(codec::shard_group_name(fleet->app().name, shard, fleet->app().shards));
  }
  return all;
}

names cluster::written_groups() const {
  auto all = groups();
  all.erase(std::string(codec::directory_group_name));
  all.merge(shards_of_fleet());
  return all;
}

/// The directory is only read, so that it can be idle.
void cluster::write(node_id via, const std::string& group, std::function<void(bool)> done) {
  w.on(via, [&](const node_access& n) {
    if (group == codec::directory_group_name) {
      return n.directory.catch_up([done](const error& why) { done(why.code == error_code::ok); });
    }
    const auto command = writes.begin_write(group);
    ++writes_in_flight_;
    const auto end = [this, group, command, done](const result& outcome) {
      --writes_in_flight_;
      writes.end_write(group, command, outcome);
      done(outcome.has_value());
    };
    if (const auto relay = relay_of(group)) {
      return relay->first.call(n.self, relay->second, command, 2 * timeout, end);
    }
    propose_options options;
    options.timeout = 2 * timeout;
    n.self.group(group).propose(raft::bytes(command), options, end);
  });
}

void cluster::keep_writing() {
  if (!are_clients_active_) return;
  w.after(w.up_to(2 * timeout), [this] { keep_writing(); });
  const auto all = written_groups();
  const auto& group = *std::next(all.begin(), static_cast<std::ptrdiff_t>(w.below(all.size())));
  if (const auto up = w.running(); !up.empty()) write(w.one_of(up), group, [](bool) {});
}

names cluster::unavailable(names groups, const node_set& via, duration limit) {
  const auto left = std::make_shared<names>(std::move(groups));
  auto next = via.begin();
  for (const auto end = w.now() + limit; !left->empty() && w.now() < end;) {
    for (const auto& group : names(*left)) {
      write(*next, group, [left, group](bool has_succeeded) {
        if (has_succeeded) left->erase(group);
      });
    }
    if (++next == via.end()) next = via.begin();
    w.pass_until([&] { return left->empty(); }, timeout);
  }
  return *left;
}

void cluster::verify_writes() {
  are_clients_active_ = false;
  require(w.pass_until([this] { return writes_in_flight_ == 0; }, patience), "a write never ends");
  for (const auto& group : written_groups()) {
    if (const auto relay = relay_of(group)) {
      writes.compare(group, records_of(relay->first, relay->second).calls);
      continue;
    }
    insist("reading " + group, [&](const node_access& n, const auto& done) {
      n.self.group(group).query({}, {}, [this, group, done](const result& r) {
        if (r) writes.compare(group, r->data.view());
        done(r ? error{} : r.error());
      });
    });
  }
  verify_messages();
  w.pass({});
}

// ---- actors -------------------------------------------------------------------------------------

std::vector<relay_app> cluster::apps_with_actors() const {
  std::vector<relay_app> all;
  const auto& shop = wanted.apps.at("shop");
  if (shop.has_actors) all.push_back({"shop", shop.shards});
  if (fleet) all.push_back(fleet->app());
  return all;
}

std::optional<std::pair<relay_app, std::uint32_t>> cluster::relay_of(
    const std::string& group) const {
  for (const auto& app : apps_with_actors()) {
    for (std::uint32_t shard = 0; shard < app.shards; ++shard) {
      if (group == codec::shard_group_name(app.name, shard, app.shards)) return {{app, shard}};
    }
  }
  return std::nullopt;
}

relay_app::records cluster::records_of(const relay_app& app, std::uint32_t shard) {
  const auto found = std::make_shared<relay_app::records>();
  insist("reading the actor of shard " + std::to_string(shard), [&](auto& n, const auto& done) {
    app.read(n.self, shard, [found, done](const outcome<relay_app::records>& r) {
      if (r) *found = *r;
      done(r ? error{} : r.error());
    });
  });
  return *found;
}

void cluster::require_progress_of_workers(const node_set& via) {
  // A silent worker holds its turn for 8 s, and the next result may spend 5 s on a node that is cut
  // off. The calls that have queued up, about 60, then run one at a time, for up to 0.11 s each.
  constexpr std::chrono::seconds pause_max{20};
  const auto down = unavailable(shards_of_fleet(), via, pause_max);
  require(down.empty(), "workers make no progress in " + joined(down));
}

void cluster::verify_messages() {
  for (const auto& app : apps_with_actors()) verify_messages_of(app);
}

void cluster::verify_messages_of(const relay_app& app) {
  for (std::uint32_t shard = 0; shard < app.shards; ++shard) {
    const auto sent = records_of(app, shard).calls;
    std::string arrived;
    const auto have_arrived = [&] {
      arrived = records_of(app, app.next(shard)).messages;
      return arrived.starts_with(sent);
    };
    // Clients may have made more calls meanwhile.
    if (w.pass_until(have_arrived, patience) && records_of(app, shard).calls.starts_with(arrived)) {
      continue;
    }
    throw violation((app.name + ": shard " + std::to_string(shard) + " has sent [")
                        .append(sent)
                        .append("], but [" + arrived + "] has arrived"));
  }
}

// ---- --repair-after -----------------------------------------------------------------------------

void cluster::watch_lost_nodes() {
  constexpr auto interval = timeout / 2;
  w.after(interval, [this] { watch_lost_nodes(); });
  const auto up = w.running();
  for (const auto& id : installed) {
    const bool is_absent = members.contains(id.first) && !up.contains(id.first);
    if (!is_absent && !w.is_cut(id.first)) intact_at_[id.first] = w.now();
  }
  for (const auto viewer : up) {
    w.on(viewer, [&](const node_access& n) {
      const auto now_ms = n.directory.now_ms();
      const auto state = n.directory.snapshot();
      for (const auto& [id, node] : state->nodes) {
        if (!node.is_down()) continue;
        const auto since =
            intact_before_.try_emplace({id, *node.down_since_ms}, intact_at_[id]).first->second;
        // Clocks drift, and an entry takes a while to be committed.
        if (state->is_lost(node, now_ms) && w.now() - since < repair_after - (2 * timeout)) {
          w.fail("node " + to_string(id) + " is lost before --repair-after");
        }
      }
    });
  }
}

}  // namespace troupe::simulated
