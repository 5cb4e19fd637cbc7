#include "nacos/naming/copies/update_batch.hpp"

#include <algorithm>

namespace troupe::naming {

namespace {

std::size_t bytes_of(const owner_records::record& r) {
  constexpr std::size_t numbers = 64;
  auto bytes = numbers + r.service->namespace_id.size() + r.service->service_group.size() +
               r.service->name.size() + r.address->size();
  if (!r.instance) return bytes;
  for (const auto& [key, value] : r.instance->metadata) bytes += key.size() + value.size();
  return bytes + r.instance->generated_id.size();
}

template <class Wanted>
owner_update collect_matching(const owner_records& records, std::uint64_t revision,
                              const copy_position& has, batch_budget& budget,
                              const Wanted& is_wanted) {
  owner_update update;
  update.of.who = has.of;
  update.from_start =
      !has.in_full && (has.revision < records.forgotten() || has.revision > revision);
  update.after = update.from_start ? 0 : has.revision;
  update.revision = update.after;
  update.complete = true;
  records.each_after(update.after, [&](const owner_records::record& r) {
    if (!is_wanted(r)) return true;
    if (budget.instances == 0 || budget.bytes == 0) {
      update.complete = false;
      return false;
    }
    --budget.instances;
    budget.bytes -= std::min(budget.bytes, bytes_of(r));
    update.changes.push_back({r.name(), r.instance, r.revision, r.registered_us, r.beats});
    update.revision = r.revision;
    return true;
  });
  if (update.complete) update.revision = std::max(revision, update.revision);
  return update;
}

}  // namespace

owner_update collect_changes(const owner_records& records, std::uint64_t revision,
                             const copy_position& has, batch_budget& budget) {
  auto update = collect_matching(records, revision, has, budget, [](const auto&) { return true; });
  if (update.complete) update.count = records.count();
  return update;
}

owner_update collect_remaining(const owner_records& records, std::uint64_t revision,
                               const copy_position& has, batch_budget& budget) {
  return collect_matching(records, revision, has, budget,
                          [](const auto& r) { return !r.is_hidden && !r.is_withdrawn; });
}

}  // namespace troupe::naming
