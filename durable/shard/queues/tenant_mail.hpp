// tenant_mail: the work items that a shard sends to another group of its app through
// state_batch::send() (docs/internals/durable.md#a-group-for-each-tenant). The engine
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

  /// Whether the item comes back from the inbox of a tenant that is being removed.
  [[nodiscard]] bool is_sent_back() const { return item.reason.code != error_code::ok; }
};

/// After an actor has waited this long for its sends, other tenants no longer wait for its inbox.
inline constexpr std::uint64_t mail_patience_ms = 30'000;

std::string encode_mail(std::uint32_t version, const work_item& item);
/// Error: invalid_argument.
raft::expected<mailed_item, error> decode_mail(std::string_view bytes);

/// The group of an actor that is_foreign(). Error: invalid_argument, if its key names no tenant.
raft::expected<std::string, error> group_of(const shard_write& w, const actor_address& actor);
/// For an item whose receiver is_foreign(). It marks a message as this tenant's. After an error, it
/// was not sent.
[[nodiscard]] error send_mail(shard_write& w, work_item& item);
/// Whether send_last_mail() may have anything to do.
[[nodiscard]] bool has_last_mail(const shard_write& w);
/// For a removal: sends the next other tenants' messages and requests in the inboxes back to them,
/// and after those the farewells. Returns whether it has reached the end. Error: overloaded, if a
/// queue has no room for the first.
raft::expected<bool, error> send_last_mail(shard_write& w);

/// Whether the shard may handle the item now. Errors: overloaded, with which it comes again;
/// invalid_argument and refused, with which it is returned.
[[nodiscard]] error check_mail(shard_write& w, const mailed_item& mail);
/// Whether it is a response for an earlier tenant of this name, or comes back to one.
[[nodiscard]] bool is_stray(const shard_record& shard, const mailed_item& mail);

}  // namespace troupe::durable
