// settings: the settings of the Nacos module. Independent of the module, so that troupectl can
// print them in the manual page.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "server/options_table.hpp"

namespace troupe::apps {

struct nacos_settings {
  std::string grpc;  ///< host:port; empty if not set
  std::string context_path;  ///< without a final slash, so empty for the root
  std::uint32_t health_probes_max = 0;
  std::uint32_t health_probes_per_host_max = 0;
  std::uint32_t push_subscriptions_max = 0;
  std::uint32_t ephemeral_grace_ms = 0;
  std::uint32_t config_history_days = 0;

  /// Table entries that store their values in this object.
  std::vector<setting> table();

  /// --grpc, or 1000 ports above `http`, where clients look for it. Empty if there is no such port.
  [[nodiscard]] std::string grpc_address(const std::string& http) const;
};

}  // namespace troupe::apps
