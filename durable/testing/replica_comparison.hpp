// replica_comparison: checks that every replica writes and responds the same for a log entry.
// Independent of what the entries mean.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "troupe/processor.hpp"

namespace troupe::durable {

/// The last write to each key; nullopt for an erased key.
using written_rows = std::map<std::string, std::optional<std::string>>;

/// A node, with the version of the program that it ran then.
struct applier {
  int node = 0;
  std::uint32_t program_version = 0;  ///< 0 without an app
};

class replica_comparison {
 public:
  /// Returns how this run of the entry differs from the first one, or nothing.
  [[nodiscard]] std::string compare(applier by, const command& entry, const reply& replied,
                                    std::size_t writes_hash);
  /// The entry must have run.
  [[nodiscard]] applier first_applier(raft::log_index index) const {
    return first_runs_.at(index.value()).by;
  }
  [[nodiscard]] bool has_run(raft::log_index index) const {
    return first_runs_.contains(index.value());
  }

 private:
  struct run {
    applier by{};
    std::uint32_t version = 0;
    std::size_t writes_hash = 0;
    std::size_t reply_hash = 0;
  };
  std::unordered_map<std::uint64_t, run> first_runs_;  ///< by index
};

}  // namespace troupe::durable
