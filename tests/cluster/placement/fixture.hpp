// fixture: a directory with its log position, its time and healthy reports, for the placement
// tests. Independent of Catch and of the simulation's model.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/placement/directory/apply.hpp"
#include "cluster/placement/planner/planner.hpp"

namespace troupe::placement::testing {

inline constexpr std::uint64_t minute_ms = 60'000;
inline constexpr std::optional<rejection_code> accepted;

node_list ids(std::initializer_list<std::uint64_t> values);

/// In zone `zone`, with storage ID 100 + `node`. It supports versions 1 and 2 of `shop`.
register_node registration(std::uint64_t node, char zone = 'a');

struct fixture {
  /// One node per letter, which is its zone; ids start at 1. Placement is enabled if `is_enabled`.
  /// That was a cooldown ago.
  explicit fixture(std::string_view zones, bool is_enabled = true);

  /// Passes the command through its encoding. Aborts if a rejected command has changed the
  /// directory, or if the command's rows do not reproduce the change.
  std::optional<rejection_code> submit(const command& asked);
  /// For steps that only prepare a test: aborts on a rejection.
  void given(const command& asked);

  /// Adopts `count` more converged shards of `shop`. Ids start at 100; returns the first new one.
  group_id add_shards(const node_list& voters, std::size_t count = 1);
  /// A converged group with id 1.
  void add_directory_group(const node_list& voters);
  void converge(group_id id);
  void lose(std::uint64_t node);

  [[nodiscard]] const group_record& group(group_id id) const { return state.groups.at(id); }
  [[nodiscard]] move_group move(group_id id, node_list voters,
                                move_reason reason = move_reason::requested) const;
  /// Nodes that are not down have empty disks of 1,000,000 bytes. Each group has 1,000 bytes and
  /// its settled voters, of which the first that is not down leads.
  [[nodiscard]] cluster_reports reports() const;
  [[nodiscard]] plan planned() const { return make_plan(state, reports(), now_ms); }

  directory state;
  std::uint64_t index = 0;
  std::uint64_t now_ms = 1;
  std::uint64_t next_shard = 100;
};

bool waits_for(const std::vector<wait>& waits, wait_reason reason);

}  // namespace troupe::placement::testing
