#include "tests/cluster/simulation/tenants.hpp"

#include <algorithm>

namespace troupe::simulated {
namespace {

/// Repeats the request at each of `via` until it has succeeded there.
void insist_at_all(cluster& c, const std::string& what, const node_set& via,
                   const cluster::request& send) {
  c.w.note(what);
  const auto left = std::make_shared<node_set>(via);
  const auto last = std::make_shared<std::string>();
  for (const auto end = c.w.now() + patience; !left->empty();) {
    require(c.w.now() < end, what + " fails: " + *last);
    for (const auto id : c.w.running()) {
      if (!left->contains(id)) continue;
      c.w.on(id, [&](const node_access& n) {
        send(n, [left, last, id](const error& why) {
          if (why.code == error_code::ok) left->erase(id);
          if (why.code != error_code::ok) *last = why.message;
        });
      });
    }
    // No request may be left over, or it could act on a later group of that name.
    c.w.pass_until([&] { return left->empty(); }, 11 * timeout);
  }
}

void retire(cluster& c, const std::string& group, node_id via) {
  c.tenants.erase(group);
  c.w.pass(3 * timeout);  // for the clients' last writes to it
  const auto state = c.directory_on(via);
  c.removed_tenants.insert(state->group_ids.at(group));
  c.writes.retire(group, state->group_ids.at(group));
}

void remove_at_all(cluster& c, const std::string& group, const node_set& via) {
  insist_at_all(c, "remove " + group, via, [&](const node_access& n, const auto& done) {
    n.self.catalog().remove_group(group, 10 * timeout, [done](const error& why) {
      done(why.code == error_code::unknown_group ? error{} : why);  // another node was first
    });
  });
}

}  // namespace

void create_tenant(cluster& c, const std::string& group, const node_set& via) {
  insist_at_all(c, "create " + group, via, [&](const node_access& n, const auto& done) {
    n.self.create_group(group, 10 * timeout, done);
  });
  c.tenants.insert(group);
}

void remove_leased_tenant(cluster& c, const std::string& group) {
  retire(c, group, *c.members.begin());
  node_id leader;
  c.insist("reading " + group, [&](const node_access& n, const auto& done) {
    n.self.group(group).query({}, {}, [&, done](const result& r) {
      for (const auto id : c.members) leader = c.w.leads(id, group) ? id : leader;
      done(r && !leader.is_none() ? error{} : error{error_code::no_leader, "no leader", {}});
    });
  });
  const auto read_there = [&] {
    return c.ask<result>(leader, [&](const node_access& n, const auto& done) {
      n.self.group(group).query({}, {timeout}, done);
    });
  };
  auto others = c.members;
  others.erase(leader);
  // A removal would wait for a node that its own node still counts as connected.
  const auto via = c.w.one_of(others);
  c.w.cut(leader, via);
  c.w.pass(5 * timeout);
  static_cast<void>(read_there());  // renews the lease
  for (const auto other : others) c.w.cut(leader, other);
  remove_at_all(c, group, {via});
  require(!read_there().value(), "a leader serves " + group + " after its removal");
}

void remove_tenant(cluster& c, const std::string& group, const node_set& via) {
  retire(c, group, *via.begin());
  remove_at_all(c, group, via);
  insist_at_all(c, "writing to the removed " + group, via, [&](auto& n, const auto& done) {
    propose_options options;
    options.timeout = 5 * timeout;
    n.self.group(group).propose(raft::bytes("late"), options, [&c, group, done](const result& r) {
      if (r) return c.w.fail(group + " accepts a write after its removal");
      done(r.error().code == error_code::unknown_group ? error{} : r.error());
    });
  });
}

void verify_removals(cluster& c) {
  for (const auto id : c.w.running()) {
    if (!c.members.contains(id)) continue;
    const auto is_clean = [&] {
      const auto is_removed = [&](auto group) { return c.removed_tenants.contains(group); };
      const auto state = c.directory_on(id);
      return std::ranges::none_of(c.w.tenants_on(id), is_removed) && state->closing.empty();
    };
    require(c.w.pass_until(is_clean, patience), "node " + to_string(id) + " keeps a removed group");
  }
}

}  // namespace troupe::simulated
