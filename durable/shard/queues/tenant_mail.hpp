// tenant_mail: the work items that a shard sends to another group of its app through
// state_batch::send() (docs/specification/actor-format.md#a-group-for-each-tenant). The engine
// delivers each once and in order, or returns it. Independent of handlers; admission.hpp decides
// who must wait for a full queue.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

struct mailed_item {
  std::uint32_t version = 1;  ///< that was active in the sender
  work_item item{};
};

std::string encode_mail(std::uint32_t version, const work_item& item);
/// Error: invalid_argument.
raft::expected<mailed_item, error> decode_mail(std::string_view bytes);

/// The group of an actor that is_foreign(). Error: invalid_argument, if its key names no tenant.
raft::expected<std::string, error> group_of(const shard_write& w, const actor_address& actor);
/// For an item whose receiver is_foreign(). After an error, it was not sent.
[[nodiscard]] error send_mail(shard_write& w, const work_item& item);

/// Whether the shard may handle the item now. Errors: overloaded, with which it comes again;
/// invalid_argument, with which it is returned.
[[nodiscard]] error check_mail(shard_write& w, const mailed_item& mail);
/// Whether it responds to a request of an earlier tenant of this name.
[[nodiscard]] bool is_stray_response(const shard_record& shard, const work_item& item);

}  // namespace troupe::durable
