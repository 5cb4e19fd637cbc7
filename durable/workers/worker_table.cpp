#include "durable/workers/worker_table.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace troupe::durable {
namespace {

constexpr std::uint64_t reported_block_ms = 3'000;
/// A share that is unused for this long starts again, because the next work may be slower.
constexpr std::uint64_t unused_share_ms = 60'000;

void advance_shares(known_worker& worker, std::uint64_t now_ms) {
  for (auto at = worker.shares.begin(); at != worker.shares.end();) {
    auto& own = at->second;
    own.first_attempts.share.advance(now_ms);
    own.after_timeout.share.advance(now_ms);
    if (own.load() != 0) own.used_ms = now_ms;
    at = own.used_ms + unused_share_ms <= now_ms ? worker.shares.erase(at) : std::next(at);
  }
}

bool can_replace(const known_worker& one, const known_worker& other) {
  return one.schema_hash == other.schema_hash &&
         (one.served_types.empty() ||
          (!other.served_types.empty() &&
           std::ranges::includes(one.served_types, other.served_types)));
}

}  // namespace

void work_slot::end(work_outcome how, std::uint64_t now_ms) {
  --std::exchange(worker, nullptr)->work_count;
  if (share != nullptr) share->end(ticket, how, now_ms);
  if (first_attempts != nullptr && how == work_outcome::completed) {
    first_attempts->note_completed_retry(now_ms);
  }
}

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

class_share& known_worker::share_of(const std::string& type, bool is_after_timeout) {
  auto& own = shares[type];
  own.used_ms = std::max(own.used_ms, seen_ms);
  return is_after_timeout ? own.after_timeout : own.first_attempts;
}

work_slot known_worker::begin_work(const std::string& type, std::uint64_t result_ms,
                                   std::uint64_t timed_out_ms, std::uint64_t now_ms) {
  ++work_count;
  auto& share = share_of(type, timed_out_ms != 0).share;
  return {this, &share, share.begin(result_ms, timed_out_ms, now_ms),
          timed_out_ms == 0 ? nullptr : &share_of(type, false).share};
}

work_slot known_worker::begin_query() {
  ++work_count;
  return {this};
}

known_worker* worker_table::hear(const take_request& from, std::uint64_t now_ms) {
  if (workers_.size() >= workers_max && !workers_.contains(from.worker)) return nullptr;
  auto& worker = workers_[from.worker];
  if (worker.id == 0) worker.id = ++last_id_;
  worker.served_types.clear();
  for (const auto type : types_in(from.served_types)) worker.served_types.emplace(type);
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
  std::vector<const known_worker*> sound;
  for (auto at = workers_.begin(); at != workers_.end();) {
    auto& worker = at->second;
    const bool is_silent = worker.seen_ms + silence_ms <= now_ms;
    worker.is_gone = worker.is_gone || is_silent;
    if (worker.last_timeout_ms + suspicion_ms <= now_ms) worker.timeouts = 0;
    if (!worker.is_gone && worker.blocked.ms == 0 && worker.timeouts == 0) sound.push_back(&worker);
    advance_shares(worker, now_ms);
    const bool is_unused = worker.load.is_empty() && worker.work_count == 0;
    at = is_silent && is_unused ? workers_.erase(at) : std::next(at);
  }
  serving_count_ = 0;
  for (auto& one : workers_) {
    auto& worker = one.second;
    const auto replaces_it = [&](const known_worker* other) { return can_replace(*other, worker); };
    worker.is_suspect =
        worker.timeouts >= timeouts_until_suspect && std::ranges::any_of(sound, replaces_it);
    if (worker.is_serving()) ++serving_count_;
  }
}

const known_worker* worker_table::find(const std::string& name) const {
  const auto found = workers_.find(name);
  return found == workers_.end() ? nullptr : &found->second;
}

bool worker_table::has_worker(std::uint32_t version, std::string_view type) const {
  return std::ranges::any_of(workers_, [&](const auto& one) {
    return !one.second.is_gone && one.second.version == version &&
           (type.empty() || one.second.serves(type));
  });
}

}  // namespace troupe::durable
