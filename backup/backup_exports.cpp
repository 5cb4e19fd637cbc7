#include "backup/backup_exports.hpp"

#include <utility>

#include "backup/state_copies.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {

backup_exports::backup_exports(std::shared_ptr<node> running)
    : node_(std::move(running)), views_(node_->inside().system(), copies_max) {}

raft::expected<std::string, error> backup_exports::offer(const std::string& group) {
  const auto id = stored_group_id(*node_, group);
  if (!id) return raft::unexpected(id.error());
  auto state = node_->inside().states->pin(*id);
  if (!state) {
    return raft::unexpected(
        state.error().code() == persistence::status_code::absent
            ? error{error_code::refused, "this node has no data of the group yet", {}}
            : error{error_code::storage_failed, state.error().message(), {}});
  }
  auto name = std::to_string(++last_name_);
  const auto form =
      is_shard_of_app(*node_, *id) ? durable::saved_as::only_shard : durable::saved_as::it_is;
  auto pinned = std::make_shared<durable::pinned_group>(*id, *std::move(state), form);
  if (views_.add(name, 0, std::move(pinned))) return name;
  return raft::unexpected(error{error_code::overloaded, "too many copies are being fetched", {}});
}

raft::expected<std::string, error> backup_exports::part(const std::string& name,
                                                        std::uint64_t number) {
  if (const auto pinned = views_.find(name, 0)) return pinned->part(number);
  return raft::unexpected(
      error{error_code::invalid_argument, "the copy does not exist or has expired", {}});
}

}  // namespace troupe::groups
