#include "durable/host/tenant_reports.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace troupe::durable {
namespace {

/// The most urgent first.
enum class attention : std::uint8_t { problem, stop, dead_letters, pause, gap, work, none };

bool has_pause(const shard_status& status) {
  const auto is_used = [&](pause_reason why) { return status.backlogs.paused(why).count != 0; };
  return std::ranges::any_of(pause_reasons, is_used) ||
         std::ranges::any_of(status.type_pauses, &type_pause::is_active) ||
         std::ranges::any_of(status.runs, [](const auto& runs) { return runs.stuck != 0; });
}

attention attention_for(const shard_report& report) {
  const auto& status = report.status;
  if (!report.problem.empty()) return attention::problem;
  if (report.is_stopped) return attention::stop;
  if (status.dead_letters.count != 0) return attention::dead_letters;
  if (has_pause(status)) return attention::pause;
  if (status.gaps != 0) return attention::gap;
  const bool has_work = status.messages.count != 0 || status.effects.count != 0 ||
                        status.permit_waits.count != 0 || status.restart_waits.count != 0 ||
                        status.next_tick_ms < report.clock.time_ms;
  return has_work ? attention::work : attention::none;
}

/// Only a leader knows why work waits. A tenant whose work is stuck has not written for longest.
auto urgency_of(const tenant_report& one) {
  return std::tuple(attention_for(one.shard), !one.shard.is_leading, one.shard.status.now_ms);
}

}  // namespace

void tenant_reports::add(std::string tenant, shard_report report) {
  constexpr std::size_t summands_max = 256;
  if (summands_.size() == summands_max) summands_ = {total_of(summands_)};
  level_ = std::max(level_, report.status.level);
  auto& summand = summands_.emplace_back(report);
  if (!report.problem.empty()) summand.problem = "tenant " + tenant + ": " + report.problem;

  if (attention_for(report) == attention::none) return;
  if (busy_.size() == 2 * reported_tenants_max) keep_busiest();
  busy_.push_back({std::move(tenant), std::move(report)});
}

shard_report tenant_reports::total() const {
  auto sum = total_of(summands_);
  sum.status.level = level_;  // it decides which fields are encoded
  return sum;
}

std::vector<tenant_report> tenant_reports::take_busy() {
  keep_busiest();
  return std::exchange(busy_, {});
}

void tenant_reports::keep_busiest() {
  std::ranges::stable_sort(busy_, {}, urgency_of);
  busy_.resize(std::min(busy_.size(), reported_tenants_max));
}

}  // namespace troupe::durable
