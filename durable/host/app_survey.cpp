#include "durable/host/app_survey.hpp"

#include <utility>

#include "actors/callback.hpp"

namespace troupe::durable {

void assign_overdue(std::vector<shard_report>& shards, const std::vector<overdue_effect>& overdue) {
  for (auto& report : shards) {
    report.overdue_effects.clear();
    for (const auto& one : overdue) {
      if (one.shard == report.shard) report.overdue_effects.push_back(one);
    }
  }
}

app_survey::app_survey(std::vector<shard_report> by_shard,
                       std::function<void(std::vector<shard_report>)> done)
    : by_shard_(std::move(by_shard)), done_(std::move(done)) {}

app_survey::~app_survey() {
  actors::call_back([this] {
    assign_overdue(by_shard_, overdue_);
    done_(std::move(by_shard_));
  });
}

void app_survey::add(std::vector<shard_report> reports) {
  const std::lock_guard lock(mutex_);
  for (auto& report : reports) keep_better(by_shard_, std::move(report));
}

void app_survey::add(const std::vector<overdue_effect>& overdue) {
  const std::lock_guard lock(mutex_);
  overdue_.insert(overdue_.end(), overdue.begin(), overdue.end());
}

effect_survey::effect_survey(std::size_t wanted, callback done)
    : wanted_(wanted), done_(std::move(done)) {}

effect_survey::~effect_survey() {
  if (done_) actors::call_back(done_, std::move(by_id_));
}

bool effect_survey::add(const std::vector<effect_progress>& found) {
  std::unique_lock lock(mutex_);
  if (!done_) return true;
  for (const auto& one : found) by_id_.emplace(one.id, one);
  if (by_id_.size() < wanted_) return false;
  const auto done = std::exchange(done_, nullptr);
  auto all = std::exchange(by_id_, {});
  lock.unlock();
  actors::call_back(done, std::move(all));
  return true;
}

}  // namespace troupe::durable
