#include "persistence/metered_state.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string_view>

namespace troupe::persistence {

class metered_state::metered_write final : public state_write {
 public:
  explicit metered_write(std::shared_ptr<metered_state> state)
      : state_(std::move(state)), stored_(state_->stored_->begin()) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return stored_->get(key);
  }
  void scan(std::string_view prefix, std::string_view from,
            const key_visitor& visit) const override {
    stored_->scan(prefix, from, visit);
  }
  void scan_reverse(std::string_view prefix, std::string_view before,
                    const key_visitor& visit) const override {
    stored_->scan_reverse(prefix, before, visit);
  }
  [[nodiscard]] status read_status() const override { return stored_->read_status(); }
  state_batch& own() override { return stored_->own(); }
  void end_command(raft::log_index index, const reply& replied) override {
    stored_->end_command(index, replied);
  }
  void fail(const status& why) override { stored_->fail(why); }

  void put(std::string_view key, std::string_view value) override {
    const auto replaced = bytes_at(key);
    stored_->put(key, value);
    growth_ += std::ssize(key) + std::ssize(value) - replaced;
  }
  void erase(std::string_view key) override {
    const auto replaced = bytes_at(key);
    stored_->erase(key);
    growth_ -= replaced;
  }
  void set_savepoint() override {
    stored_->set_savepoint();
    saved_growth_ = growth_;
  }
  void rollback() override {
    stored_->rollback();
    growth_ = saved_growth_;
  }

  status commit(const applied_change& at) override {
    const std::scoped_lock lock(state_->guard_);
    state_->check_continuity();
    auto done = stored_->commit(at);
    if (!done.ok()) return done;
    state_->bytes_ += growth_;
    state_->grown_bytes_ += static_cast<std::uint64_t>(std::max<std::int64_t>(growth_, 0));
    state_->metered_to_ = at.index;
    state_->publish();
    return done;
  }

 private:
  [[nodiscard]] std::int64_t bytes_at(std::string_view key) const {
    const auto value = stored_->get(key);
    return value ? std::ssize(key) + std::ssize(*value) : 0;
  }

  const std::shared_ptr<metered_state> state_;
  const std::unique_ptr<state_write> stored_;
  std::int64_t growth_ = 0;
  std::int64_t saved_growth_ = 0;
};

std::unique_ptr<state_write> metered_state::begin() {
  if (!is_metered_.load(std::memory_order_relaxed)) return stored_->begin();
  return std::make_unique<metered_write>(shared_from_this());
}

void metered_state::set_metered(bool is_metered) {
  const std::scoped_lock lock(guard_);
  if (is_metered_.exchange(is_metered) != is_metered) forget();
}

size_reading metered_state::size() {
  if (const std::unique_lock lock(guard_, std::try_to_lock); lock) check_continuity();
  const std::scoped_lock lock(reading_guard_);
  return reading_;
}

bool metered_state::count(std::uint64_t bytes_max) {
  std::unique_lock lock(guard_);
  check_continuity();
  if (!is_metered_ || quality_ == size_reading::quality::exact) return false;
  if (!count_) {
    count_ = std::make_shared<unfinished_count>(stored_->view());
    quality_ = size_reading::quality::at_least;
    bytes_ = 0;
  }
  const auto current = count_;
  lock.unlock();

  constexpr std::uint64_t key_effort_bytes = 64;  // or a slice of tiny keys would take long
  std::uint64_t effort = 0;
  std::int64_t bytes = 0;
  bool is_complete = true;
  const auto first_key = current->next_key;
  current->view->scan({}, first_key, [&](std::string_view key, std::string_view value) {
    if (effort >= bytes_max) {
      current->next_key = key;
      is_complete = false;
      return false;
    }
    effort += key.size() + value.size() + key_effort_bytes;
    bytes += std::ssize(key) + std::ssize(value);
    return true;
  });

  lock.lock();
  if (count_ != current) return true;
  if (!current->view->read_status().ok()) {
    forget();
    return false;
  }
  bytes_ += bytes;
  if (is_complete) {
    quality_ = size_reading::quality::exact;
    count_.reset();
  }
  publish();
  return !is_complete;
}

/// A batch that began before the meter was turned on commits without it.
void metered_state::check_continuity() {
  const auto now = stored_->applied();
  if (std::exchange(metered_to_, now) != now) forget();
}

void metered_state::forget() {
  quality_ = size_reading::quality::unknown;
  count_.reset();
  publish();
}

void metered_state::publish() {
  const bool is_known = quality_ != size_reading::quality::unknown && bytes_ > 0;
  const std::scoped_lock lock(reading_guard_);
  reading_ = {quality_, is_known ? static_cast<std::uint64_t>(bytes_) : 0, grown_bytes_,
              metered_to_};
}

}  // namespace troupe::persistence
