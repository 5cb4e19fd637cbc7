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
owner_news collect_matching(const owner_records& records, std::uint64_t revision,
                            const copy_position& has, batch_budget& budget,
                            const Wanted& is_wanted) {
  owner_news news;
  news.of.who = has.of;
  news.from_start = !has.in_full && (has.revision < records.forgotten() || has.revision > revision);
  news.after = news.from_start ? 0 : has.revision;
  news.revision = news.after;
  news.complete = true;
  records.each_after(news.after, [&](const owner_records::record& r) {
    if (!is_wanted(r)) return true;
    if (budget.instances == 0 || budget.bytes == 0) {
      news.complete = false;
      return false;
    }
    --budget.instances;
    budget.bytes -= std::min(budget.bytes, bytes_of(r));
    news.changes.push_back({r.name(), r.instance, r.revision, r.registered_us, r.beats});
    news.revision = r.revision;
    return true;
  });
  if (news.complete) news.revision = std::max(revision, news.revision);
  return news;
}

}  // namespace

owner_news collect_changes(const owner_records& records, std::uint64_t revision,
                           const copy_position& has, batch_budget& budget) {
  auto news = collect_matching(records, revision, has, budget, [](const auto&) { return true; });
  if (news.complete) news.count = records.count();
  return news;
}

owner_news collect_remaining(const owner_records& records, std::uint64_t revision,
                             const copy_position& has, batch_budget& budget) {
  return collect_matching(records, revision, has, budget,
                          [](const auto& r) { return !r.is_hidden && !r.is_withdrawn; });
}

}  // namespace troupe::naming
