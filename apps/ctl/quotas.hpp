// quotas: the options, request and texts that troupectl's commands share for quotas. Independent of
// whether they are a kind's or a group's.
#pragma once

#include <string>

#include "apps/ctl/commands.hpp"

namespace troupe::apps {

/// As typed. Empty: unchanged.
struct quota_arguments {
  std::string size_max;
  std::string write_rate_max;

  [[nodiscard]] bool empty() const { return size_max.empty() && write_rate_max.empty(); }
};

void add_quota_options(CLI::App& to, quota_arguments& given);
/// Changes the quota of the kind or group at `target`, unless `given` is empty, and returns it.
raft::expected<nlohmann::json, failure> send_quota(session& s, const std::string& target,
                                                   const quota_arguments& given);

// `shown` is the JSON object of a quota, with or without overrides and use.

/// Such as "1.2 GiB of 10.0 GiB (its own limit)".
std::string size_quota_text(const nlohmann::json& shown);
std::string rate_quota_text(const nlohmann::json& shown);
/// Both in one line.
std::string quota_text(const nlohmann::json& shown);

}  // namespace troupe::apps
