// tenant_reports: sums up the reports of any number of tenants, and keeps the few that need most
// attention. Reads no clock, and is independent of where the reports come from.
//
//   bound   that of a few hundred reports
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "durable/host/hosted_app.hpp"

namespace troupe::durable {

class tenant_reports {
 public:
  void add(std::string tenant, shard_report report);

  /// Like total_of(). Its problem names the tenant, and it can be encoded without loss.
  [[nodiscard]] shard_report total() const;
  /// See app_report::busy_tenants.
  [[nodiscard]] std::vector<tenant_report> take_busy();

 private:
  void keep_busiest();

  std::vector<shard_report> summands_;
  codec::group_level level_ = shard_status{}.level;  ///< the highest
  std::vector<tenant_report> busy_;
};

}  // namespace troupe::durable
