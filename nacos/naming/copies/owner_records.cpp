#include "nacos/naming/copies/owner_records.hpp"

#include <algorithm>

namespace troupe::naming {

const owner_records::record* owner_records::find(const service_key& service,
                                                 std::string_view address) const {
  const auto in = services_.find(service);
  if (in == services_.end()) return nullptr;
  const auto found = in->second.find(address);
  return found == in->second.end() ? nullptr : &found->second;
}

owner_records::record* owner_records::find(const service_key& service, std::string_view address) {
  const auto in = services_.find(service);
  if (in == services_.end()) return nullptr;
  const auto found = in->second.find(address);
  return found == in->second.end() ? nullptr : &found->second;
}

owner_records::record& owner_records::put(const copied_instance& c, std::uint64_t now_ms) {
  const auto in = services_.try_emplace(c.name.service).first;
  const auto at = in->second.try_emplace(c.name.address).first;
  auto& r = at->second;
  r.service = &in->first;
  r.address = &at->first;
  if (r.revision != 0) by_revision_.erase(r.revision);
  if (r.instance) --count_;
  if (c.instance) ++count_;
  if (!c.instance) removals_.push_back({c.revision, now_ms});
  if (r.registered_us != c.registered_us) r.superseded_ms = 0;
  r.instance = c.instance;
  r.revision = c.revision;
  r.registered_us = c.registered_us;
  r.beats = c.beats;
  r.is_withdrawn = false;
  r.is_hidden = false;
  by_revision_.emplace_hint(by_revision_.end(), c.revision, &r);
  return r;
}

void owner_records::drop(const record& r) {
  if (r.instance) --count_;
  by_revision_.erase(r.revision);
  const auto in = services_.find(*r.service);
  in->second.erase(in->second.find(*r.address));
  if (in->second.empty()) services_.erase(in);
}

std::vector<instance_name> owner_records::first_names(std::size_t most) const {
  std::vector<instance_name> out;
  each_after(0, [&](const record& r) {
    if (out.size() == most) return false;
    out.push_back(r.name());
    return true;
  });
  return out;
}

void owner_records::forget_removals(std::uint64_t now_ms) {
  while (!removals_.empty() &&
         (removals_.size() > removals_max || now_ms - removals_.front().at_ms > removals_kept_ms)) {
    const auto revision = removals_.front().revision;
    removals_.pop_front();
    const auto at = by_revision_.find(revision);
    if (at == by_revision_.end() || at->second->instance) continue;
    forgotten_ = std::max(forgotten_, revision);
    drop(*at->second);
  }
}

}  // namespace troupe::naming
