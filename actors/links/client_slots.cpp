#include "actors/links/client_slots.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/logging.hpp"

namespace troupe::actors {

namespace {

constexpr std::size_t spare_slots_min = 8;

client_slot* as_slot(resource_holder* holder) {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-static-cast-downcast): a port lists only slots
  return static_cast<client_slot*>(holder);
}

}  // namespace

std::size_t spare_slots_for(std::size_t slots_max, std::size_t descriptors) {
  // They come on top of the port's share, from the descriptors that are not assigned.
  return std::min(std::clamp<std::size_t>(slots_max / 16, 64, 1'024), descriptors / 32);
}

client_slots::client_slots(const limits& given, std::shared_ptr<memory_budget> memory)
    : limits_{given.name, given.slots_max, std::max(given.spare, spare_slots_min)},
      memory_(std::move(memory)) {}

bool client_slots::make_room() {
  // The other half of the spare slots is for connections that are closing.
  const auto staying_max = limits_.slots_max + (limits_.spare / 2);
  if (open_ <= staying_max) return true;
  std::vector<notice> notices;
  {
    const std::lock_guard lock(mutex_);
    while (settled_.total() + newcomers_.total() > staying_max) {
      auto* const chosen = choose_for_newcomers();
      if (chosen == nullptr) break;
      notices.push_back(dismiss(*chosen));
    }
  }
  for (const auto& tell : notices) tell(shortage::slots);
  warn();
  return open_ < limits_.slots_max + limits_.spare;
}

std::shared_ptr<client_slot> client_slots::open(std::string_view address) {
  auto slot = std::make_shared<client_slot>(shared_from_this());
  slot->subject = tenant_hash(address);
  const std::lock_guard lock(mutex_);
  slot->move_to(client_slot::stage::newcomer);
  ++open_;
  return slot;
}

client_slot* client_slots::choose_for_newcomers() {
  const auto crowd = newcomers_.largest();
  if (!crowd) return nullptr;
  // That gives newcomers more time for their first request, and harms no client's state.
  const auto largest = settled_.largest();
  if (largest && settled_.held_by(*largest) > newcomers_.total()) {
    if (auto* const found = settled_.cheapest(*largest, connection_activity::waiting)) {
      return as_slot(found);
    }
  }
  return as_slot(newcomers_.cheapest(*crowd, connection_activity::attached));
}

client_slot* client_slots::choose_for(tenant_key asking, bool is_exact) {
  if (const auto larger = settled_.gives_way_to(asking, 1)) {
    // A writer stays open until its response. Writes that hang must leave the port room to accept.
    const auto leaving = open_ - settled_.total() - newcomers_.total();
    const auto cost_max = leaving + 2 < limits_.spare / 2 ? connection_activity::writing
                                                          : connection_activity::attached;
    return as_slot(settled_.cheapest(*larger, cost_max));
  }
  const auto largest = settled_.largest().value_or(asking);
  // The replaced client would reconnect, and the node would serve that cycle without end.
  if (is_exact && largest == asking) return nullptr;
  // The asker is level with the largest. Its first connection is still worth more than a wait.
  const auto cost_max =
      settled_.held_by(asking) == 0 ? connection_activity::waiting : connection_activity::idle;
  return as_slot(settled_.cheapest(largest, cost_max));
}

client_slots::notice client_slots::dismiss(client_slot& slot) {
  auto tell = slot.give_way;
  slot.move_to(client_slot::stage::leaving);
  return tell;
}

void client_slots::warn() {
  const auto now = std::chrono::steady_clock::now();
  if (now < warns_at_.load()) return;
  warns_at_ = now + std::chrono::minutes{1};
  log_warning("the limit of {} {} is reached; the tenant that has the most gives way",
              limits_.slots_max, limits_.name);
}

void client_slot::set_tenant(tenant_key now) {
  if (now != tenant()) {
    account = now.account;
    subject = now.subject;
    is_listed_correctly_ = false;
    if (port_->memory_) port_->memory_->relist(*this);
  }
  if (is_listed_correctly_) return;
  // Far from the limit, requests need no lock. So few connections cannot distort the shares.
  if (stage_ == stage::settled && port_->open_ < port_->limits_.slots_max / 8) return;
  const std::lock_guard lock(port_->mutex_);
  move_to(stage_);
}

bool client_slot::take(bool is_exact) {
  if (stage_ != stage::newcomer) return true;
  std::unique_lock lock(port_->mutex_);
  if (stage_ != stage::newcomer) return true;
  // While connections that gave way are still open, the largest tenant cannot have their slots
  // back. Otherwise each short connection of another tenant would add one to them.
  const auto slots_max = port_->limits_.slots_max;
  if (port_->open_ - port_->newcomers_.total() < slots_max ||
      (port_->settled_.total() < slots_max && port_->settled_.gives_way_to(tenant(), 1))) {
    move_to(stage::settled);
    return true;
  }
  auto* const chosen = port_->choose_for(tenant(), is_exact);
  client_slots::notice tell;
  if (chosen != nullptr) {
    tell = port_->dismiss(*chosen);
    move_to(stage::settled);
  }
  lock.unlock();
  if (tell) tell(shortage::slots);
  port_->warn();
  return chosen != nullptr;
}

void client_slot::close() {
  if (stage_ == stage::closed) return;
  activity = connection_activity::writing;  // closing it again would free no memory
  const std::lock_guard lock(port_->mutex_);
  move_to(stage::closed);
  --port_->open_;
}

void client_slot::move_to(stage next) {
  port_->newcomers_.set(*this, tenant(), next == stage::newcomer ? 1 : 0);
  port_->settled_.set(*this, tenant(), next == stage::settled ? 1 : 0);
  stage_ = next;
  is_listed_correctly_ = true;
}

}  // namespace troupe::actors
