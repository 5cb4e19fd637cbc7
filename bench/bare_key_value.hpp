// bare_key_value: a processor for the commands of bench/dragonboat_load: a key of 16 bytes followed
// by its value, with an empty reply. It stores them in RocksDB, as any processor does.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "troupe/processor.hpp"

namespace troupe::bench {

class bare_key_value final : public processor, public never_blocks {
 public:
  static constexpr std::size_t key_bytes = 16;

  explicit bare_key_value(std::string name) : name_(std::move(name)) {}

  [[nodiscard]] std::string group() const override { return name_; }
  reply apply(const command& entry, state_batch& batch) override {
    const auto bytes = entry.data.view();
    if (bytes.size() < key_bytes) return reply::refused("the command is shorter than a key");
    batch.put(bytes.substr(0, key_bytes), bytes.substr(key_bytes));
    return reply::ok();
  }
  [[nodiscard]] reply query(std::string_view key, const state_view& view) const override {
    return reply::ok(view.get(key).value_or(""));
  }
  [[nodiscard]] bool followers_may_lag() const override { return true; }
  [[nodiscard]] bool followers_may_apply_late() const override { return true; }

 private:
  const std::string name_;
};

}  // namespace troupe::bench
