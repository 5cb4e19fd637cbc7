#include "nacos/naming/catalogue.hpp"

#include <algorithm>
#include <utility>

#include "nacos/naming/catalogue_slot.hpp"
#include "nacos/naming/overlay_change.hpp"

namespace troupe::naming {

catalogue::catalogue() = default;
catalogue::~catalogue() = default;

// ---- reading -----------------------------------------------------------------------------------

service_ptr catalogue::snapshot_of(const slot& s) {
  auto out = std::make_shared<service>();
  out->key = s.key;
  out->ephemeral = s.is_ephemeral();
  out->revision = s.revision;
  if (s.record) {
    out->created_by_user = s.record->created_by_user;
    out->changed_ms = s.record->changed_ms;
  }
  out->settings = s.settings;
  out->hosts.reserve(s.entries.size());
  for (const auto& [client, e] : s.entries) {
    out->hosts.push_back(e.shown);
    if (e.shown->healthy) ++out->healthy;
  }
  return out;
}

service_ptr catalogue::find(const service_key& key) const {
  const std::lock_guard lock(mutex_);
  return find_locked(key);
}

catalogue::slot* catalogue::slot_of(const service_key& key) const {
  const auto found = index_.find(key);
  return found == index_.end() ? nullptr : found->second;
}

std::optional<service_summary> catalogue::summary_of(const service_key& key) const {
  const std::lock_guard lock(mutex_);
  const auto* s = slot_of(key);
  if (s == nullptr || !s->exists()) return std::nullopt;
  return service_summary{s->is_ephemeral(), s->entries.size(), s->settings};
}

host_ptr catalogue::find_host(const service_key& key, std::string_view ip, std::uint16_t port,
                              std::string_view cluster) const {
  const auto address = std::string(ip) + ':' + std::to_string(port);
  const std::lock_guard lock(mutex_);
  const auto* s = slot_of(key);
  if (s == nullptr || !s->exists()) return nullptr;
  // '#' and '/', which follow the address in a client's name, sort before the digits.
  const auto end = s->entries.lower_bound(address + '0');
  for (auto at = s->entries.lower_bound(address); at != end; ++at) {
    const auto& h = at->second.shown;
    if (h->port == port && h->ip == ip && h->cluster == cluster) return h;
  }
  return nullptr;
}

host_ptr catalogue::find_host(const service_key& key, std::string_view client) const {
  const std::lock_guard lock(mutex_);
  const auto* s = slot_of(key);
  if (s == nullptr) return nullptr;
  const auto at = s->entries.find(client);
  return at == s->entries.end() ? nullptr : at->second.shown;
}

std::uint64_t catalogue::reference_time(const service_key& key, const service_ptr& shown,
                                        std::uint64_t now_ms) const {
  const std::lock_guard lock(mutex_);
  return stamp_locked(key, shown, std::max(now_ms, now_ms_()));
}

catalogue::stamped catalogue::find_stamped(const service_key& key, std::uint64_t now_ms) const {
  // A client may have the list of another node, whose clock is ahead.
  now_ms = std::max(now_ms, now_ms_());
  auto found = listed_.find(key, now_ms);
  if (found.shown) return found;
  const std::lock_guard lock(mutex_);
  found.shown = find_locked(key);
  found.reference_ms = stamp_locked(key, found.shown, now_ms);
  if (found.shown) {
    listed_.add(found);
    slot_of(key)->is_indexed = true;
  }
  return found;
}

void catalogue::unindex(slot& s) const {
  if (std::exchange(s.is_indexed, false)) s.reference_ms = listed_.remove(s.key);
}

service_ptr catalogue::find_locked(const service_key& key) const {
  auto* found = slot_of(key);
  if (found == nullptr || !found->exists()) return nullptr;
  auto& s = *found;
  if (!s.shown) s.shown = snapshot_of(s);
  return s.shown;
}

std::uint64_t catalogue::stamp_locked(const service_key& key, const service_ptr& shown,
                                      std::uint64_t now_ms) const {
  auto* found = slot_of(key);
  if (found == nullptr) {
    floor_ms_ = std::max(floor_ms_, now_ms);
    return floor_ms_;
  }
  auto& s = *found;
  unindex(s);
  const auto revision = shown ? shown->revision : 0;
  // Only what differs costs a millisecond, so that stamps do not run ahead of the clock.
  const bool differs = std::exchange(s.reference_revision, revision) != revision;
  s.reference_ms = std::max(s.reference_ms + static_cast<std::uint64_t>(differs), now_ms);
  return s.reference_ms;
}

void catalogue::each(std::string_view namespace_id,
                     const std::function<bool(const service_ptr&)>& visit) const {
  service_key at{std::string(namespace_id), {}, {}};
  while (true) {
    {
      const std::lock_guard lock(mutex_);
      const auto next = slots_.upper_bound(at);
      if (next == slots_.end() || next->first.namespace_id != namespace_id) return;
      at = next->first;
    }
    // Unlocked, since a visitor may take its time; a service that went meanwhile is passed over.
    if (const auto s = find(at); s && !visit(s)) return;
  }
}

std::vector<service_key> catalogue::keys_after(const service_key& last, std::size_t most) const {
  std::vector<service_key> out;
  const std::lock_guard lock(mutex_);
  for (auto at = slots_.upper_bound(last); at != slots_.end() && out.size() < most; ++at) {
    out.push_back(at->first);
  }
  return out;
}

std::vector<service_key> catalogue::published_by(std::string_view client) const {
  std::vector<service_key> out;
  each_slot([&](const slot& s) {
    if (s.entries.contains(client)) out.push_back(s.key);
  });
  return out;
}

std::vector<std::string> catalogue::clients() const {
  std::vector<std::string> out;
  each_slot([&](const slot& s) {
    for (const auto& [client, e] : s.entries) {
      if (e.registered->ordinal == 0) out.push_back(client);
    }
  });
  std::sort(out.begin(), out.end());
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

catalogue_counts catalogue::counts() const {
  const std::lock_guard lock(mutex_);
  return counts_;
}

bool catalogue::is_loaded() const {
  return (loaded_ & expected_) == expected_;
}

// ---- ephemeral instances -----------------------------------------------------------------------

std::optional<ephemeral_refusal> catalogue::refusal_of(const slot& s, std::string_view client,
                                                       std::size_t instances_max) {
  const bool is_new = !s.record && s.entries.empty();
  if (!is_new && !s.is_ephemeral()) return ephemeral_refusal::persistent_service;
  const bool is_full = s.entries.size() >= instances_max && !s.entries.contains(client);
  return is_full ? std::optional(ephemeral_refusal::too_many) : std::nullopt;
}

std::optional<ephemeral_refusal> catalogue::refusal_of(const service_key& key,
                                                       std::string_view client) const {
  const std::lock_guard lock(mutex_);
  const auto* s = slot_of(key);
  if (s == nullptr) return std::nullopt;
  return refusal_of(*s, client, processors::naming::instances_per_service_max);
}

std::optional<ephemeral_refusal> catalogue::put_ephemeral(const service_key& key, host h) {
  const auto client = h.client();
  auto registered = std::make_shared<const host>(std::move(h));
  std::unique_lock lock(mutex_);
  const auto refused = put_ephemeral(key, client, std::move(registered),
                                     processors::naming::instances_per_service_max);
  lock.unlock();
  if (!refused) committed();
  return refused;
}

void catalogue::show_ephemeral(const service_key& key, const std::string& client, host_ptr h) {
  const std::lock_guard lock(mutex_);
  if (h) {
    put_ephemeral(key, client, std::move(h), SIZE_MAX);
  } else {
    erase_if_ephemeral(key, client);
  }
}

bool catalogue::erase_ephemeral(const service_key& key, std::string_view client) {
  std::unique_lock lock(mutex_);
  if (!erase_if_ephemeral(key, client)) return false;
  lock.unlock();
  committed();
  return true;
}

std::optional<ephemeral_refusal> catalogue::put_ephemeral(const service_key& key,
                                                          const std::string& client, host_ptr h,
                                                          std::size_t instances_max) {
  change in(*this, key);
  if (const auto refused = refusal_of(*in, client, instances_max)) return refused;
  const auto known = in->entries.find(client);
  // Clients that change nodes register anew: nobody has to hear of it.
  if (known != in->entries.end() && *known->second.registered == *h) return std::nullopt;
  put_host(in, client, std::move(h));
  return std::nullopt;
}

bool catalogue::erase_if_ephemeral(const service_key& key, std::string_view client) {
  const auto* s = slot_of(key);
  if (s == nullptr || !s->is_ephemeral()) return false;
  change in(*this, key);
  return erase_host(in, client);
}

// ---- hosts -------------------------------------------------------------------------------------

host_ptr catalogue::shown_of(const slot& in, const host_ptr& registered) {
  const auto found = in.overlays.empty() ? in.overlays.end() : in.overlays.find(registered->tag());
  if (found == in.overlays.end()) return registered;
  return std::make_shared<host>(laid_over(*registered, found->second.overlay));
}

void catalogue::put_host(change& in, const std::string& client, host_ptr registered) {
  auto [at, is_new] = in->entries.try_emplace(client);
  if (is_new) {
    ++counts_.instances;
    if (registered->ephemeral) ++counts_.ephemeral_instances;
  }
  at->second.shown = shown_of(*in, registered);
  at->second.registered = std::move(registered);
  at->second.told = instances_told_;
  in.touch();
}

bool catalogue::erase_host(change& in, std::string_view client) {
  const auto at = in->entries.find(client);
  if (at == in->entries.end()) return false;
  --counts_.instances;
  if (at->second.registered->ephemeral) --counts_.ephemeral_instances;
  in->entries.erase(at);
  in.touch();
  return true;
}

// ---- watching ----------------------------------------------------------------------------------

void catalogue::watch(std::function<void(const service_key&)> changed) {
  watchers_.push_back(std::move(changed));
}

void catalogue::watch_leadership(std::function<void(bool)> changed) {
  leadership_watchers_.push_back(std::move(changed));
}

void catalogue::tell(const std::set<service_key>& changed) const {
  for (const auto& key : changed) {
    for (const auto& hear : watchers_) hear(key);
  }
}

void catalogue::committed() {
  std::set<service_key> changed;
  {
    const std::lock_guard lock(mutex_);
    // A whole state changes all services: telling that is for the thread which tells the state.
    if (telling_ != 0) return;
    changed.swap(changed_);
  }
  tell(changed);
}

void catalogue::leading(bool leads) {
  leads_ = leads;
  for (const auto& hear : leadership_watchers_) hear(leads);
}

}  // namespace troupe::naming
