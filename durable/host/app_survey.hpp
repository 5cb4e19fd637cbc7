// app_survey: collects what the nodes report about an app, for hosted_app::survey() and
// progress_of_effects(). Independent of how they are asked. Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <vector>

#include "durable/effects/effect_report.hpp"
#include "durable/shard_report.hpp"

namespace troupe::durable {

/// Replaces the overdue effects of each report by those of its shard.
void assign_overdue(std::vector<shard_report>& shards, const std::vector<overdue_effect>& overdue);

/// Completes when it is destroyed.
class app_survey {
 public:
  app_survey(std::vector<shard_report> by_shard,
             std::function<void(std::vector<shard_report>)> done);
  app_survey(const app_survey&) = delete;
  app_survey& operator=(const app_survey&) = delete;
  ~app_survey();

  void add(std::vector<shard_report> reports);
  void add(const std::vector<overdue_effect>& overdue);

 private:
  std::mutex mutex_;
  std::vector<shard_report> by_shard_;
  std::vector<overdue_effect> overdue_;
  std::function<void(std::vector<shard_report>)> done_;
};

/// Completes when it has `wanted` different effects, or else when it is destroyed.
class effect_survey {
 public:
  using callback = std::function<void(std::map<std::uint64_t, effect_progress>)>;

  effect_survey(std::size_t wanted, callback done);
  effect_survey(const effect_survey&) = delete;
  effect_survey& operator=(const effect_survey&) = delete;
  ~effect_survey();

  /// Returns whether it is complete.
  bool add(const std::vector<effect_progress>& found);

 private:
  const std::size_t wanted_;
  std::mutex mutex_;
  std::map<std::uint64_t, effect_progress> by_id_;
  callback done_;  ///< empty once it has been called
};

}  // namespace troupe::durable
