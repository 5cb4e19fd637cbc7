#include "durable/effects/effect_slots.hpp"

#include <algorithm>
#include <deque>
#include <utility>

namespace troupe::durable {

struct effect_slots::of_type {
  std::mutex mutex;
  std::size_t free = 0;  ///< 0 while a claim waits
  std::deque<claim*> waiting;
};

std::shared_ptr<effect_slots::of_type> effect_slots::type_of_effect(const std::string& effect,
                                                                    std::size_t concurrency) {
  const std::lock_guard lock(mutex_);
  auto& type = types_[effect];
  // Without claims and slots, so that a simulated node's next program gets its own limit.
  if (type.use_count() <= 1) {
    type = std::make_shared<of_type>();
    type->free = concurrency;
  }
  return type;
}

effect_slots::claim::claim(effect_slots& from, const std::string& effect, std::size_t concurrency,
                           std::function<void()> wake)
    : type_(from.type_of_effect(effect, concurrency)), wake_(std::move(wake)) {}

std::vector<effect_slot> effect_slots::claim::take(std::size_t wanted) {
  std::unique_lock lock(type_->mutex);
  const std::size_t granted = std::exchange(is_granted_, false) ? 1 : 0;
  const auto count = std::min(wanted, granted + type_->free);
  type_->free -= count - std::min(count, granted);
  const bool must_wait = count < wanted;
  if (must_wait && !is_waiting_) type_->waiting.push_back(this);
  if (!must_wait && is_waiting_) std::erase(type_->waiting, this);
  is_waiting_ = must_wait;
  lock.unlock();

  if (granted > count) release(*type_);
  std::vector<effect_slot> slots;
  slots.reserve(count);
  while (slots.size() < count) {
    slots.emplace_back(nullptr, [type = type_](void* /*none*/) { release(*type); });
  }
  return slots;
}

void effect_slots::claim::release(of_type& type) {
  std::unique_lock lock(type.mutex);
  if (type.waiting.empty()) {
    ++type.free;
    return;
  }
  auto& next = *type.waiting.front();
  type.waiting.pop_front();
  next.is_waiting_ = false;
  next.is_granted_ = true;
  const auto wake = next.wake_;  // the claim may be destroyed once the mutex is free
  lock.unlock();
  if (wake) wake();
}

}  // namespace troupe::durable
