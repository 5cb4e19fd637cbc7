#include "durable/shard/queues/tenant_mail.hpp"

#include <array>
#include <utility>

#include "durable/app_definition.hpp"
#include "durable/shard/queues/backlogs.hpp"

namespace troupe::durable {

void fields(auto& f, codec::is<mailed_item> auto& m) {
  f("version", m.version);
  f("item", m.item);
  f.require(m.item.kind <= work_kind::response, "kind: must be a message, request or response");
}

namespace {

constexpr std::array<char, 2> mail_header_bytes{1, static_cast<char>(operation::mail)};
constexpr std::string_view mail_header(mail_header_bytes.data(), mail_header_bytes.size());

error mail_must_wait(std::string why) {
  return {error_code::overloaded, std::move(why), {}};
}

}  // namespace

std::string encode_mail(std::uint32_t version, const work_item& item) {
  constexpr std::size_t typical_bytes = 192;
  codec::field_writer w(typical_bytes + item.payload.size());
  w.integer(version);
  fields(w, item);
  auto bytes = std::move(w).take();
  bytes.insert(0, mail_header);
  return bytes;
}

raft::expected<mailed_item, error> decode_mail(std::string_view bytes) {
  if (bytes.starts_with(mail_header)) {
    return decode_fields<mailed_item>(bytes.substr(mail_header.size()));
  }
  return raft::unexpected(error{error_code::invalid_argument, "it is no message of an actor", {}});
}

raft::expected<std::string, error> group_of(const shard_write& w, const actor_address& actor) {
  const auto tenant = tenant_named_by(*w.active, actor);
  if (!tenant) return raft::unexpected(tenant.error());
  return tenant_group_name(w.active->app, *tenant);
}

error send_mail(shard_write& w, const work_item& item) {
  const auto group = group_of(w, item.actor);
  if (!group) return group.error();
  try {
    w.batch.send_owed(*group, encode_mail(w.record.status.version, item));
    return {};
  } catch (const send_error& e) {
    return e.why();
  }
}

error check_mail(shard_write& w, const mailed_item& mail) {
  const auto& item = mail.item;
  const auto& status = w.record.status;
  // First, because the replicas' programs may differ while a version is not active.
  if (status.version < mail.version || w.awaits_type(item.actor.type) ||
      w.awaits_type(item.sender.type)) {
    return mail_must_wait("version " + std::to_string(mail.version) +
                          " is not active in this tenant yet");
  }
  auto problem = check_key("actor key", item.actor.key);
  if (problem.code == error_code::ok) problem = check_tenant(*w.active, item.actor, w.tenant);
  if (problem.code != error_code::ok) return problem;
  if (!has_inbox_space(w)) return mail_must_wait("the tenant's inboxes are full");
  // No sender is charged for it, so only this keeps one tenant from filling another's inboxes.
  const auto limit = w.limits.message_bytes_hard;
  if (item.kind != work_kind::response && status.backlogs.inboxes.bytes > limit &&
      backlog_of(w, item.actor).inbox.bytes > limit) {
    return mail_must_wait("the inbox of actor " + item.actor.type + '/' + item.actor.key +
                          " is full");
  }
  return {};
}

bool is_stray_response(const shard_record& shard, const work_item& item) {
  return item.kind == work_kind::response &&
         (item.id < shard.incarnation || item.id >= shard.status.next_id);
}

}  // namespace troupe::durable
