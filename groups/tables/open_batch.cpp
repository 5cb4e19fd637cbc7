#include "groups/tables/open_batch.hpp"

#include <utility>

namespace troupe::groups {

bool open_batch::add(propose_request& r) {
  const std::lock_guard lock(guard_);
  if (!is_taken_) proposals_.push_back(std::move(r));
  return !is_taken_;
}

std::vector<propose_request> open_batch::take() {
  const std::lock_guard lock(guard_);
  is_taken_ = true;
  return std::exchange(proposals_, {});
}

std::shared_ptr<open_batch> newest_batch::add(propose_request r) {
  // Outlives the lock: the last owner of a dropped batch runs completions, which may propose.
  std::shared_ptr<open_batch> batch;
  const std::lock_guard lock(guard_);
  batch = batch_.lock();
  if (batch && batch->add(r)) return nullptr;
  auto fresh = std::make_shared<open_batch>();
  static_cast<void>(fresh->add(r));
  batch_ = fresh;
  return fresh;
}

}  // namespace troupe::groups
