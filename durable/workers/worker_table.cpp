#include "durable/workers/worker_table.hpp"

#include <algorithm>
#include <set>

namespace troupe::durable {
namespace {

constexpr std::uint64_t reported_block_ms = 3'000;

}  // namespace

bool known_worker::is_serving() const {
  return !is_gone && blocked.ms < reported_block_ms && !is_suspect && !is_superseded;
}

bool known_worker::checks(std::uint32_t wanted_version, std::string_view workflow) const {
  if (checked_types.empty() || version != wanted_version || !is_serving()) return false;
  return checked_types == "*" ||
         (',' + checked_types + ',').find(',' + std::string(workflow) + ',') != std::string::npos;
}

std::string known_worker::problem() const {
  if (blocked.ms >= reported_block_ms) {
    return "its event loop has been blocked for " + std::to_string(blocked.ms / 1'000) + " s" +
           (blocked.place.empty() ? "" : " at " + blocked.place);
  }
  if (is_superseded) return std::string(superseded_problem);
  if (!is_suspect) return {};
  return std::to_string(timeouts) + " of its turns have timed out, and none of another worker";
}

void known_worker::timed_out(const std::string& handler, std::uint64_t began_ms,
                             std::uint64_t now_ms) {
  const auto finished = finished_ms.find(handler);
  if (finished != finished_ms.end() && finished->second > began_ms) return;
  ++timeouts;
  last_timeout_ms = now_ms;
}

known_worker* worker_table::hear(const take_request& from, std::uint64_t now_ms) {
  if (workers_.size() >= workers_max && !workers_.contains(from.worker)) return nullptr;
  auto& worker = workers_[from.worker];
  worker.version = from.version;
  worker.schema_hash = from.schema_hash;
  worker.node = from.node;
  worker.seen_ms = now_ms;
  worker.is_gone = from.is_gone;
  worker.is_superseded = from.is_superseded && !from.keeps_runs;
  worker.keeps_runs = from.keeps_runs;
  if (from.capacity != 0) worker.checked_types = from.checked_types;
  worker.held_bytes_max = from.held_bytes_max == 0 ? held_bytes_default : from.held_bytes_max;
  worker.blocked = from.is_gone ? blocked_loop{} : from.blocked;
  return &worker;
}

void worker_table::review(std::uint64_t now_ms) {
  std::set<std::uint64_t> with_sound_worker;  // schemas
  for (auto at = workers_.begin(); at != workers_.end();) {
    auto& worker = at->second;
    const bool is_silent = worker.seen_ms + silence_ms <= now_ms;
    worker.is_gone = worker.is_gone || is_silent;
    if (worker.last_timeout_ms + suspicion_ms <= now_ms) worker.timeouts = 0;
    if (!worker.is_gone && worker.blocked.ms == 0 && worker.timeouts == 0) {
      with_sound_worker.insert(worker.schema_hash);
    }
    at = is_silent && worker.load.is_empty() ? workers_.erase(at) : std::next(at);
  }
  for (auto& [name, worker] : workers_) {
    worker.is_suspect =
        worker.timeouts >= timeouts_until_suspect && with_sound_worker.contains(worker.schema_hash);
  }
}

const known_worker* worker_table::find(const std::string& name) const {
  const auto found = workers_.find(name);
  return found == workers_.end() ? nullptr : &found->second;
}

bool worker_table::has_version(std::uint32_t version) const {
  return std::ranges::any_of(workers_, [&](const auto& one) {
    return !one.second.is_gone && one.second.version == version;
  });
}

}  // namespace troupe::durable
