// app_status: GET /admin/v1/apps, the state of each app and of each of its shards. Independent of
// where the shards are.
#pragma once

#include <vector>

#include "durable/workers/takes.hpp"
#include "http/actors/app_request.hpp"

namespace troupe::http {

/// This node's view: the total of its own shards, with the app's problem in front of theirs.
durable::shard_report local_total_of(const durable::app_report& report);
/// The sums and the longest times of its shards, without `workers`.
durable::shard_turns total_turns_of(const durable::turns_report& report);

/// The active version of a worker app, and who has activated which.
void list_app_versions(const exchange_ptr& call, const app_ptr& app);

/// An app with tenants has their sums, unless the parameter `tenant` names one.
void list_apps(const exchange_ptr& call, const std::vector<app_ptr>& all);

}  // namespace troupe::http
