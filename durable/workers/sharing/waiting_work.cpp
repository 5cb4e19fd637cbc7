#include "durable/workers/sharing/waiting_work.hpp"

#include <utility>

#include "durable/ownership.hpp"
#include "durable/shard/storage/rows.hpp"

namespace troupe::durable {
namespace {

std::string_view waiting_tenant(const actor_address& actor, const schema* described) {
  return described == nullptr ? std::string_view() : tenant_of(*described, actor);
}

}  // namespace

bool waiting_work::has_space(const actor_address& actor, const schema* described) const {
  std::size_t counted = 0;
  for (auto at = lines_.lower_bound({queue_, actor.type});
       at != lines_.end() && at->first.type == actor.type; ++at) {
    counted += at->second.size() + at->second.size_of(waiting_tenant(actor, described));
  }
  return counted < 2 * tenant_max;
}

waiting_work::position waiting_work::push(const actor_address& actor, const schema* described,
                                          const failed_attempt& last, bool is_first) {
  const auto line = lines_.try_emplace({queue_, actor.type, last.timed_out_ms != 0}).first;
  return {line, line->second.push(waiting_tenant(actor, described), &actor, is_first)};
}

std::vector<const actor_address*> waiting_work::pop(const class_counts& wanted,
                                                    std::size_t count_max) {
  std::vector<std::pair<line_table::iterator, std::size_t>> sources;
  for (const auto& [work, count] : wanted) {
    const auto line = lines_.find(work);
    if (line != lines_.end() && count != 0) sources.emplace_back(line, count);
  }
  std::vector<const actor_address*> popped;
  if (sources.empty()) return popped;
  for (auto next = pops_++; !sources.empty() && popped.size() < count_max; ++next) {
    auto& source = sources[next % sources.size()];
    const auto line = source.first;
    popped.push_back(line->second.pop());
    const auto own = type_scans_.find(line->first.type);
    if (own != type_scans_.end()) ++own->second.popped;
    if (--source.second != 0 && !line->second.empty()) continue;
    if (line->second.empty()) lines_.erase(line);
    source = sources.back();
    sources.pop_back();
  }
  return popped;
}

void waiting_work::erase(const position& one) {
  one.line->second.erase(one.at);
  if (one.line->second.empty()) lines_.erase(one.line);
}

// ---- scans -------------------------------------------------------------------------------------

std::string waiting_work::rows_of(const std::string& type) const {
  auto prefix =
      queue_ == no_queue ? row_key(row_kind::backlog) : row_key(row_kind::queued_run, queue_);
  append_sized(prefix, type);
  return prefix;
}

std::optional<std::string> waiting_work::begin_scan() {
  scanned_type_.clear();
  if (!whole_scan_.from && std::exchange(whole_scan_.is_due, false)) whole_scan_.from = "";
  if (whole_scan_.from) return whole_scan_.from;
  for (auto& [type, own] : type_scans_) {
    const auto size_of = [this](const work_class& of) {
      const auto line = lines_.find(of);
      return line == lines_.end() ? 0 : line->second.size();
    };
    const auto fresh = size_of({queue_, type});
    // New work can keep the queue full, so the scan also gets the places that turns have left.
    const bool is_needed = fresh <= tenant_max / 2 || own.popped >= page_items_max;
    if (!is_needed || fresh + size_of({queue_, type, true}) > 2 * tenant_max) continue;
    if (!own.from) own = {.from = rows_of(type)};
    own.popped = 0;
    scanned_type_ = type;
    return own.from;
  }
  return std::nullopt;
}

bool waiting_work::accepts_listed(const actor_address& actor, const schema* described) {
  if (!scanned_type_.empty()) return actor.type == scanned_type_;
  if (has_space(actor, described)) return true;
  note_overflow(actor.type);
  return false;
}

void waiting_work::end_scan(const std::string& next) {
  if (scanned_type_.empty()) {
    whole_scan_.from = next.empty() ? std::nullopt : std::optional(next);
    return;
  }
  auto& own = type_scans_.at(scanned_type_);
  own.from = next.starts_with(rows_of(scanned_type_)) ? std::optional(next) : std::nullopt;
  if (!own.from && !own.is_due) type_scans_.erase(scanned_type_);
}

}  // namespace troupe::durable
