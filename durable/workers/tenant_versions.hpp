// tenant_versions: gives the tenants that one node leads the version of their worker app. The app's
// home group decides that, as shard 0 does for hashed shards. Inputs go in and take_output()
// returns what to do. Independent of turns, clocks, threads and the network. Not thread-safe.
//
// A tenant is changed only by a read of the home group that began after the tenant was seen to
// differ. So a node that has missed an activation cannot undo it. Only a new version makes this
// class visit all tenants.
//
// The home group's version is read when a tenant differs, as a new one does, when the home group's
// leader reports a change, and every 5 s.
//
//   bound   one read, and declares_max commands in flight
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "durable/workers/dispatcher.hpp"

namespace troupe::durable {

struct tenant_versions_output {
  std::vector<shard_request> declares{};  ///< report each with declared()
  bool wants_read = false;  ///< a linearizable versions_query of the home group; see read()
  bool has_news = false;    ///< the home group has changed, so tell the other nodes
  std::uint64_t wake_ms = never_ms;
};

/// Shard 0 is the home group. Times are milliseconds of one monotonic clock.
class tenant_versions {
 public:
  static constexpr std::size_t declares_max = 32;
  /// In case the news of a change is lost.
  static constexpr std::uint64_t read_interval_ms = 5'000;
  static constexpr std::uint64_t retry_ms = 200;

  // See dispatcher.
  void lead(std::uint32_t shard, const std::string& tenant, const served_version& version);
  void follow(std::uint32_t shard);
  bool committed(std::uint32_t shard, const served_version& version);
  /// Empty for the home group, and unless this node leads the shard.
  [[nodiscard]] std::string name_of(std::uint32_t shard) const;

  /// The home group may have another version by now.
  void expect_change() { read_ms_ = 0; }
  void read(const raft::expected<versions_reply, error>& outcome, std::uint64_t now_ms);
  void declared(std::uint32_t shard, const result& outcome, std::uint64_t now_ms);

  [[nodiscard]] tenant_versions_output take_output(std::uint64_t now_ms);

 private:
  struct version_key {
    std::uint32_t active = 0;
    std::uint64_t schema_hash = 0;
    std::uint32_t newest = 0;
    friend bool operator==(const version_key&, const version_key&) = default;
  };
  struct led_tenant {
    std::string name{};
    version_key version{};
  };

  static version_key key_of(const served_version& version);
  void observe(std::uint32_t shard, led_tenant& tenant, const served_version& version);
  [[nodiscard]] declare_command command_for(const version_key& from) const;

  std::map<std::uint32_t, led_tenant> led_;  ///< without the home group
  std::optional<version_key> home_;          ///< while this node leads that
  bool has_news_ = false;

  // As of the last read.
  std::optional<version_key> wanted_;
  std::string newest_schema_;
  std::string earlier_schema_;  ///< the active one, if an operator has gone back

  // The tenants that differ wait for a read to begin, then for its end, and then for their turn.
  std::set<std::uint32_t> unread_;
  std::set<std::uint32_t> reading_;
  std::set<std::uint32_t> due_;
  bool is_reading_ = false;
  std::uint64_t read_ms_ = never_ms;
  std::size_t declaring_ = 0;
};

}  // namespace troupe::durable
