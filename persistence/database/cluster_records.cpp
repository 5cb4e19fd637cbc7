#include "persistence/database/cluster_records.hpp"

#include "codec/group_name.hpp"
#include "persistence/apply_records.hpp"
#include "persistence/database/state_keys.hpp"
#include "persistence/group_agreement.hpp"
#include "persistence/group_foundings.hpp"

namespace troupe::persistence {

bool tells_of_cluster(raft::group_id group, const codec::backup_record& r) {
  if (r.space == static_cast<char>(state_space::own)) {
    // The other one is the address book: actors/fsm_caller.hpp.
    return r.key == agreement_key || r.key == foundings_key || r.key == "book" ||
           refers_to_log(r.key);
  }
  // The HTTP addresses, which each node announces itself: see server_list.hpp.
  static const auto announcements = codec::group_id_of("nacos_config");
  return group == announcements && r.key.substr(0, 1) == "s";
}

}  // namespace troupe::persistence
