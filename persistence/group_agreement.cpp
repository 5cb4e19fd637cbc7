#include "persistence/group_agreement.hpp"

#include <algorithm>

#include "codec/invariant.hpp"

namespace troupe::persistence {

codec::agreement agreement_of(const state_view& own) {
  const auto record = own.get(agreement_key);
  if (!record) {
    return {};
  }
  const auto known = codec::decode_agreement(*record);
  // A data directory with a higher level than ours is rejected when it is opened.
  if (!known) {
    codec::broken_invariant("a group's feature level record is unreadable");
  }
  return *known;
}

void agree(state_batch& own, const codec::agreement& on) {
  const auto before = agreement_of(own);
  const codec::agreement now{std::max(before.level, on.level),
                             before.lineage != 0 ? before.lineage : on.lineage};
  if (now != before) {
    own.put(agreement_key, codec::encode_agreement(now));
  }
}

}  // namespace troupe::persistence
