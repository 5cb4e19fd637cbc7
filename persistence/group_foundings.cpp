#include "persistence/group_foundings.hpp"

#include <utility>

#include "codec/group_name.hpp"

namespace troupe::persistence {

codec::founding_state foundings_in(const state_view& own) {
  const auto record = own.get(foundings_key);
  if (!record) return {};
  auto stored = codec::decode_founding_state(*record);
  return stored ? std::move(*stored) : codec::founding_state{};
}

void record_foundings(state_batch& own, std::string_view entry) {
  const auto proposed = codec::decode_founding_state(entry);
  if (!proposed) return;
  auto stored = foundings_in(own);
  if (stored.groups.contains(codec::group_id_of(codec::directory_group_name))) return;
  for (const auto& [id, record] : proposed->groups) {
    const auto [known, is_new] = stored.groups.try_emplace(id, record);
    if (!is_new && record.removals > known->second.removals) known->second = record;
  }
  own.put(foundings_key, codec::encode_founding_state(stored));
}

}  // namespace troupe::persistence
