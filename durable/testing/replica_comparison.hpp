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

/// Passes everything on to another batch, and remembers the last write to each key.
class recording_batch final : public state_batch {
 public:
  explicit recording_batch(state_batch& target) : target_(target) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return target_.get(key);
  }
  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    target_.scan(prefix, from, visit);
  }
  void put(std::string_view key, std::string_view value) override;
  void erase(std::string_view key) override;

  /// Independent of the order in which different keys were written.
  [[nodiscard]] std::size_t hash() const;

 private:
  state_batch& target_;
  std::map<std::string, std::size_t> value_hashes_;  ///< 0 for an erased key
};

class replica_comparison {
 public:
  /// Returns how this run of the entry differs from the first one, or nothing.
  [[nodiscard]] std::string compare(int node, const command& entry, const reply& replied,
                                    std::size_t writes_hash);

 private:
  struct run {
    int node = 0;
    std::uint32_t version = 0;
    std::size_t writes_hash = 0;
    std::size_t reply_hash = 0;
  };
  std::unordered_map<std::uint64_t, run> first_runs_;  ///< by index
};

}  // namespace troupe::durable
