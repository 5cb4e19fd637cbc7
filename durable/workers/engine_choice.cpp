#include "durable/workers/engine_choice.hpp"

#include <algorithm>

#include "durable/workflow/live_schema.hpp"

namespace troupe::durable {

bool may_have_live_runs(std::uint32_t version, const versions_reply& all, bool is_supported) {
  if (all.schemas.empty()) return is_supported;
  const auto at_least = all.schemas.lower_bound(version);
  const bool is_new = at_least == all.schemas.end();
  const auto stored = decode_schema(is_new ? all.schemas.rbegin()->second : at_least->second);
  if (!stored || has_live_runs(*stored)) return true;
  const auto is_workflow = [](const auto& one) { return one.second.is_workflow; };
  return is_supported && (is_new || std::ranges::none_of(stored->actors, is_workflow));
}

}  // namespace troupe::durable
