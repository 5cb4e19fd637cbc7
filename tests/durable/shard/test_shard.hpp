// test_shard: one shard over memory_state, to which a test applies entries by hand.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "durable/shard/shard.hpp"
#include "persistence/memory_state.hpp"
#include "tests/durable/shard/probe_app.hpp"

namespace troupe::durable::shard_test {

inline constexpr std::uint64_t start_ms = 1'000'000;

class test_shard {
 public:
  /// Declares the schema, unless told not to.
  explicit test_shard(shard_limits limits = {},
                      std::shared_ptr<const app_definition> app = probe_app(), bool declares = true,
                      std::uint32_t shard_index = 0,
                      codec::group_level first_level = codec::newest_group_level);

  /// Starts this program on the same state.
  void restart(std::shared_ptr<const app_definition> app);

  /// Applies and commits one entry, as a node does: a failed reply undoes its writes.
  reply apply_bytes(std::string bytes);
  reply apply(const shard_command& command);
  [[nodiscard]] reply query(const shard_query& request) const;
  template <class Reply>
  [[nodiscard]] Reply read(const shard_query& request) const {
    return decode_reply<Reply>(query(request).data).value();
  }
  [[nodiscard]] shard_status status() const { return read<shard_status>(status_query{}); }

  // For probe_app().
  static call_command call_of(const std::string& key, std::vector<step> steps);
  /// Throws if the entry is rejected.
  call_reply call(const call_command& command);
  call_reply call(const std::string& key, std::vector<step> steps);
  /// The handler's response. Throws if it has none.
  std::string response(const std::string& key, std::vector<step> steps);
  [[nodiscard]] std::string notes(const std::string& key) const;
  [[nodiscard]] std::vector<work_item> effects() const;
  [[nodiscard]] std::vector<work_item> dead_letters() const;

  /// Advances the time and applies one tick.
  void tick(std::uint64_t elapsed_ms);
  /// Applies deliver and tick entries until nothing is due, and returns how many.
  std::size_t drain();
  /// The number of rows whose key starts with `kind`.
  [[nodiscard]] std::size_t rows(char kind) const;

  // Of the next entry.
  leader_stamp stamp{start_ms, 7};
  std::uint64_t index = 1;
  std::uint64_t term = 1;
  std::uint32_t version = 1;
  codec::group_level level = codec::newest_group_level;

  persistence::memory_space state;
  std::unique_ptr<shard> processor;
  commit_summary summary;  ///< the last one

  // Of the last entry.
  std::size_t reads = 0;
  std::size_t scans = 0;
  std::size_t writes = 0;

 private:
  shard_limits limits_;
  std::uint32_t shard_index_;
};

/// A shard of a cluster that has not reached level 3.
struct shard_at_level_2 : test_shard {
  explicit shard_at_level_2(shard_limits limits = {})
      : test_shard(limits, probe_app(), true, 0, codec::group_level::level_2) {}
};

/// Gives `to` the state and the log position of `from`, as a backup or a lagging replica has them.
void copy_state(const test_shard& from, test_shard& to);

}  // namespace troupe::durable::shard_test
