// worker_shard: one shard of a worker app over memory, to which a test applies entries by hand, and
// the app that the tests of this folder share.
#pragma once

#include <cstdint>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "durable/shard/shard.hpp"
#include "durable/workers/exchange_json.hpp"
#include "persistence/memory_state.hpp"

namespace troupe::durable::worker_test {

using json = nlohmann::json;

/// The type `Log`, whose field `lines` has a list of strings. Version 2 adds the field `note`.
json described_app(std::uint32_t version = 1, std::uint32_t shards = 1);
/// Throws if it is rejected.
registration_ptr registered(const json& described);

/// What a worker sees of these turns.
json turns_as_json(const registration& app, std::vector<turn> turns);
/// Throws if it is rejected. `body` needs no `worker` or `registration`.
parsed_exchange parse_as(const registration_ptr& app, json body, fidelity detail = fidelity::plain);

class worker_shard {
 public:
  /// Declares the schema.
  explicit worker_shard(registration_ptr first = registered(described_app()),
                        std::uint32_t shard_index = 0, shard_limits limits = {},
                        codec::group_level first_level = codec::newest_group_level,
                        std::uint64_t origin = 7);

  /// Starts a new process on the same state.
  void restart();
  /// As after a rescue: the state of an earlier moment, in a new term.
  void roll_back(const persistence::memory_keys& earlier);

  reply apply_bytes(std::string bytes);
  reply apply(const shard_command& command) { return apply_bytes(encode(command)); }
  [[nodiscard]] reply query(std::string_view request) const;
  template <class Reply>
  [[nodiscard]] Reply read(const shard_query& request) const {
    return decode_reply<Reply>(query(encode(request)).data).value();
  }
  [[nodiscard]] shard_status status() const { return read<shard_status>(status_query{}); }
  [[nodiscard]] found_turns search(const turn_search& wanted) const;
  /// Advances the time, and applies deliver and tick entries until nothing is due.
  void advance(std::uint64_t elapsed_ms);

  // For actors of the type Log.
  [[nodiscard]] call_command call_of(const std::string& key, const std::string& line) const;
  /// Throws if the entry is rejected.
  call_reply call(const call_command& command);
  /// As a worker sees it; null if the actor has no turn.
  [[nodiscard]] json turn_of(const std::string& key) const;
  /// Returns the problems that the worker would get.
  std::vector<std::string> finish(const json& turn, const std::string& results,
                                  fidelity detail = fidelity::plain);
  [[nodiscard]] std::vector<std::string> lines(const std::string& key) const;
  [[nodiscard]] std::vector<work_item> dead_letters() const {
    return read<work_reply>(dead_letters_query{}).items;
  }

  registration_ptr app;
  // Of the next entry.
  leader_stamp stamp;
  codec::group_level level;
  std::uint64_t index = 1;
  std::uint64_t term = 1;
  std::uint64_t clock_ms = 0;  ///< the node's estimate of cluster time, for queries

  persistence::memory_space state;
  commit_summary summary;         ///< of the last entry; empty if that wrote nothing
  std::size_t written_bytes = 0;  ///< by the last entry

 private:
  const std::uint32_t shard_index_;
  const shard_limits limits_;
  std::unique_ptr<shard> processor_;
};

std::shared_ptr<const app_definition> definition_of(const registration& app);

}  // namespace troupe::durable::worker_test
