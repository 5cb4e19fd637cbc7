// written_logs: see the header.
#include "persistence/database/written_logs.hpp"

#include <utility>

namespace troupe::persistence {

void written_logs::keep(std::shared_ptr<const change_log> log, time_point now) {
  if (!log->was_searched()) return;
  oldest_first_.push_back({std::move(log), now + kept_for});
  bytes_ += oldest_first_.back().log->bytes();
  trim(now);
}

void written_logs::trim(time_point now) {
  while (!empty() && (bytes_ > bytes_max_ || oldest_first_.front().until <= now)) {
    bytes_ -= oldest_first_.front().log->bytes();
    oldest_first_.pop_front();
  }
}

}  // namespace troupe::persistence
