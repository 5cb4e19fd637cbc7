#include "durable/testing/recording_state.hpp"

#include <utility>

namespace troupe::durable {

void command_writes::put(std::string_view key, std::string_view value) {
  value_hashes_[std::string(key)] = std::hash<std::string_view>{}(value);
}

std::size_t command_writes::hash() const {
  const auto combined = [](std::size_t first, std::size_t second) {
    return (first ^ (first >> 29U)) * 0x100000001b3ULL + second;
  };
  std::size_t all = 0;
  for (const auto& [key, value] : value_hashes_) {
    all = combined(combined(all, std::hash<std::string>{}(key)), value);
  }
  return all;
}

written_rows command_writes::rows() const {
  written_rows all;
  for (const auto& [key, hash] : value_hashes_) all[key] = batch_.get(key);
  return all;
}

class recording_state::recording_write final : public persistence::state_write {
 public:
  explicit recording_write(std::shared_ptr<recording_state> state)
      : state_(std::move(state)), stored_(state_->stored_.begin()), writes_(*stored_) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return stored_->get(key);
  }
  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    stored_->scan(prefix, from, visit);
  }
  void scan_reverse(std::string_view prefix, std::string_view before,
                    const persistence::key_visitor& visit) const override {
    stored_->scan_reverse(prefix, before, visit);
  }
  [[nodiscard]] persistence::status read_status() const override { return stored_->read_status(); }
  state_batch& own() override { return stored_->own(); }
  void rollback() override { stored_->rollback(); }
  void fail(const persistence::status& why) override { stored_->fail(why); }
  persistence::status commit(const persistence::applied_change& at) override {
    return stored_->commit(at);
  }

  void set_savepoint() override {
    writes_.clear();
    stored_->set_savepoint();
  }
  void put(std::string_view key, std::string_view value) override {
    writes_.put(key, value);
    stored_->put(key, value);
  }
  void erase(std::string_view key) override {
    writes_.erase(key);
    stored_->erase(key);
  }
  void end_command(raft::log_index index, const reply& replied) override {
    state_->on_command_(index, replied, writes_);
  }

 private:
  std::shared_ptr<recording_state> state_;
  std::unique_ptr<persistence::state_write> stored_;
  command_writes writes_;
};

std::unique_ptr<persistence::state_write> recording_state::begin() {
  return std::make_unique<recording_write>(shared_from_this());
}

}  // namespace troupe::durable
