#include "durable/workers/engine_choice.hpp"

#include <string>

#include "durable/workflow/live_schema.hpp"

namespace troupe::durable {

bool is_new_version(std::uint32_t version, const versions_reply& all) {
  return all.schemas.empty() || version > all.schemas.rbegin()->first;
}

bool may_have_live_runs(std::uint32_t version, const versions_reply& all) {
  if (is_new_version(version, all)) return true;
  const auto stored = decode_schema(all.schemas.lower_bound(version)->second);
  return !stored || has_live_runs(*stored) || !has_workflows(*stored);
}

bool needs_earlier_engine(const registration& app) {
  return !app.has_live_runs && has_workflows(app.schema);
}

error live_runs_required(const schema& described) {
  return {error_code::invalid_argument,
          "live_runs: must be true, because version " + std::to_string(described.version) +
              " of app " + described.app + " is new and has workflows; use an SDK from 0.6.0 on",
          {}};
}

}  // namespace troupe::durable
