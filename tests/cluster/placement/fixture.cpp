#include "tests/cluster/placement/fixture.hpp"

#include <algorithm>
#include <utility>

#include "cluster/placement/directory/move_limits.hpp"
#include "cluster/placement/format/entries.hpp"
#include "cluster/placement/format/rows.hpp"
#include "raft/invariant.hpp"

namespace troupe::placement::testing {
namespace {

/// What a replica's view becomes, which learns of `after` only from rows.
directory through_rows(directory view, const command& asked, const directory& after) {
  for (const auto& key : keys_in_scope(view, asked)) {
    if (const auto value = row_at(after, key)) {
      const bool is_valid = load_row(view, key, *value);
      RAFT_CHECK(is_valid, "a row can be read back");
    } else {
      unload_row(view, key);
    }
  }
  return view;
}

}  // namespace

node_list ids(std::initializer_list<std::uint64_t> values) {
  node_list nodes;
  for (const auto value : values) nodes.emplace_back(value);
  return nodes;
}

register_node registration(std::uint64_t node, char zone) {
  return {node_id{node}, {100 + node, std::string(1, zone), 1, {{"shop", {1, 2}}}}};
}

fixture::fixture(std::string_view zones, bool is_enabled) {
  for (std::size_t i = 0; i < zones.size(); ++i) given(registration(i + 1, zones[i]));
  if (is_enabled) given(enable_placement{});
  now_ms += balancing_cooldown_ms;
}

std::optional<rejection_code> fixture::submit(const command& asked) {
  const auto before = state;
  const auto entry = decode_entry(encode_entry(now_ms, asked));
  if (!entry) return rejection_code::invalid_argument;
  const auto result =
      apply(state, {{raft::term{1}, raft::log_index{++index}}, entry->time_ms}, entry->command);
  RAFT_CHECK(result || state == before, "a rejected command changes nothing");
  RAFT_CHECK(through_rows(before, asked, state) == state,
             "the rows in scope hold the whole change");
  return result ? accepted : result.error().code;
}

void fixture::given(const command& asked) {
  // submit() copies the directory.
  const bool is_accepted =
      state.groups.size() < 20
          ? submit(asked) == accepted
          : apply(state, {{raft::term{1}, raft::log_index{++index}}, now_ms}, asked).has_value();
  RAFT_CHECK(is_accepted, "the test's preparation is accepted");
}

group_id fixture::add_shards(const node_list& voters, std::size_t count) {
  const group_id first{next_shard};
  for (std::size_t i = 0; i < count; ++i) {
    const group_id id{next_shard++};
    given(adopt_group{id, "shop:" + to_string(id), raft::make_configuration(voters),
                      app_record{"shop", 1, 1}});
    converge(id);
  }
  return first;
}

void fixture::add_directory_group(const node_list& voters) {
  given(create_group{"directory", {directory_group, voters}});
  converge(directory_group);
}

void fixture::converge(group_id id) {
  given(report_converged{id, group(id).generation, {raft::term{7}, raft::log_index{70}}});
}

void fixture::lose(std::uint64_t node) {
  given(set_down{node_id{node}});
  now_ms += state.repair_after_ms;
}

move_group fixture::move(group_id id, node_list voters, move_reason reason) const {
  return {id, group(id).generation, std::move(voters), reason};
}

cluster_reports fixture::reports() const {
  node_list down;
  for (const auto& [id, node] : state.nodes) {
    if (node.is_down()) down.push_back(id);
  }
  cluster_reports all;
  for (const auto& [id, node] : state.nodes) {
    if (!node.is_down()) all.nodes[id] = {1'000'000, 1'000'000, down};
  }
  for (const auto& [id, record] : state.groups) {
    auto up = record.settled_voters;
    std::erase_if(up, [&](node_id node) { return has(down, node); });
    if (2 * up.size() <= record.settled_voters.size()) continue;
    all.groups[id] = {up.front(), 1'000, raft::make_configuration(record.settled_voters), up};
  }
  return all;
}

bool waits_for(const std::vector<wait>& waits, wait_reason reason) {
  return std::ranges::find(waits, reason, &wait::reason) != waits.end();
}

}  // namespace troupe::placement::testing
