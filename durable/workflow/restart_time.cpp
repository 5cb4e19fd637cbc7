#include "durable/workflow/restart_time.hpp"

#include <algorithm>

#include "codec/fields.hpp"
#include "durable/workflow/run_record.hpp"

namespace troupe::durable {
namespace {

/// A delivery has the worker's estimate: the shard's time, plus the duration of an attempt, which
/// is at most a day. A time that is further ahead is one that `app reset-time` has corrected.
constexpr std::int64_t function_time_ahead_ms_max = 25LL * 60 * 60 * 1000;

/// The times of deliveries only rise, so the segments before the last one need not be read.
std::int64_t latest_time_in(journal& indexed) {
  std::int64_t latest_ms = 0;
  bool has_delivery = false;
  for (auto left = indexed.last_segment() + 1; left > 0 && !has_delivery; --left) {
    codec::field_reader in(indexed.segment(left - 1));
    while (in.bytes_left() > 0) {
      const auto record = read_record(in);
      if (!in.ok()) fail_as_damaged(in.error().what);
      latest_ms = std::max(latest_ms, record.time_ms);
      has_delivery = has_delivery || record.kind == record_kind::deliver;
    }
  }
  return latest_ms;
}

}  // namespace

std::int64_t time_of_restart(journal& replaced, std::int64_t now_ms) {
  auto latest_ms = std::max(now_ms, replaced.header().restarted_ms);
  for (const auto& point : replaced.totals().resumes) {
    latest_ms = std::max(latest_ms, point.time_ms);
  }
  if (replaced.form() == journal_form::indexed) {
    latest_ms = std::max(latest_ms, latest_time_in(replaced));
  }
  return latest_ms - now_ms > function_time_ahead_ms_max ? now_ms : latest_ms;
}

}  // namespace troupe::durable
