#include "actors/applying/processor_children.hpp"

#include <caf/all.hpp>

namespace troupe::actors {

void processor_children::add_processor(caf::abstract_actor& processor) {
  // CAF runs the oldest attachment last, so links and monitors get the real exit reason first.
  processor.attach_functor([this, id = processor.id()] { processor_exited(id); });
  const std::lock_guard lock(guard_);
  processor_of_.emplace(processor.id(), processor.id());
}

void processor_children::add_child(caf::actor_id parent, caf::abstract_actor& child) {
  child.attach_functor([this, id = child.id()] { child_exited(id); });
  std::unique_lock lock(guard_);
  const auto found = processor_of_.find(parent);
  if (found == processor_of_.end()) {
    lock.unlock();
    return caf::anon_send_exit(caf::strong_actor_ptr(child.ctrl()), caf::exit_reason::kill);
  }
  children_of_[found->second].emplace(child.id(), child.ctrl());
  processor_of_.emplace(child.id(), found->second);
}

void processor_children::processor_exited(caf::actor_id processor) {
  std::unique_lock lock(guard_);
  processor_of_.erase(processor);
  const auto children = children_of_.extract(processor);
  if (children.empty()) return;
  for (const auto& [id, child] : children.mapped()) processor_of_.erase(id);
  lock.unlock();
  for (const auto& [id, child] : children.mapped()) {
    if (const auto alive = child.lock()) caf::anon_send_exit(alive, caf::exit_reason::kill);
  }
}

void processor_children::child_exited(caf::actor_id child) {
  const std::lock_guard lock(guard_);
  if (const auto entry = processor_of_.extract(child)) children_of_[entry.mapped()].erase(child);
}

}  // namespace troupe::actors
