#include "http/access/client_replies.hpp"

#include <optional>
#include <utility>

#include "codec/group_name.hpp"
#include "durable/encoding/schema.hpp"
#include "durable/protocol.hpp"
#include "durable/workflow/public_errors.hpp"
#include "groups/requests/shard_names.hpp"
#include "processors/configuration/narrow_actions.hpp"

namespace troupe::http {
namespace {

struct replying_actor {
  durable::actor_address actor;
  std::optional<std::string> handler{};  ///< nullopt for a poll
};

/// Nullopt unless the request is a call, a query or a poll.
std::optional<replying_actor> actor_replying_to(const codec::request& r) {
  if (r.kind == codec::request_kind::propose) {
    const auto sent = durable::decode_command(r.data.view());
    const auto* const call = sent ? std::get_if<durable::call_command>(&sent->command) : nullptr;
    if (call != nullptr) return replying_actor{call->actor, call->name};
  } else if (const auto sent = durable::decode_query(r.data.view())) {
    if (const auto* query = std::get_if<durable::actor_query>(&*sent)) {
      return replying_actor{query->actor, query->name};
    }
    if (const auto* poll = std::get_if<durable::poll_query>(&*sent)) {
      return replying_actor{poll->actor};
    }
  }
  return std::nullopt;
}

/// Nullopt if the reply stays as it is.
std::optional<std::string> public_bytes(std::string_view bytes, const replying_actor& from,
                                        bool is_run) {
  if (from.handler) {
    auto reply = durable::decode_reply<durable::call_reply>(bytes);
    if (!reply || (!is_run && reply->failure.code == error_code::ok)) return std::nullopt;
    return durable::encode_reply(
        durable::public_reply(*std::move(reply), is_run ? *from.handler : std::string()));
  }
  if (!is_run) return std::nullopt;
  auto reply = durable::decode_reply<durable::poll_reply>(bytes);
  if (!reply) return std::nullopt;
  for (auto& event : reply->events) event.value = durable::public_run_value(event.value);
  return durable::encode_reply(*reply);
}

}  // namespace

std::string app_addressed_by(const account_table& accounts, std::string_view group) {
  std::string kind(codec::kind_named_by(codec::split_exact_name(group).name));
  if (!kind.empty() && accounts.has_tenants(kind)) return kind;
  return std::string(groups::app_named_by(group));
}

bool sees_exceptions(const account_table& accounts, std::string_view user, const std::string& app,
                     const durable::actor_address& actor) {
  const resource state{.namespace_id = std::string(actor_namespace),
                       .group = app,
                       .name = actor.type + '/' + actor.key,
                       .is_actor = true,
                       .action = std::string(processors::auth::action_states)};
  return accounts.is_administrator(user) || accounts.permits(user, state, access_mode::narrow);
}

/// This goes by the text, because a session repeats stored rejections that have no reason.
error without_processor_exception(error failure) {
  constexpr std::string_view phrase = "the processor failed";
  if (failure.message.starts_with(phrase)) failure.message = phrase;
  return failure;
}

completion filter_client_reply(
    const account_table& accounts, const std::string& client, const codec::request& r,
    const std::function<std::shared_ptr<const durable::schema>(const std::string&)>& schema_of,
    completion done) {
  const auto user = std::string_view(client).substr(0, client.find('\0'));
  if (accounts.is_administrator(user)) return done;
  const auto app = app_addressed_by(accounts, r.group);
  const auto active = schema_of(app);
  auto from = active ? actor_replying_to(r) : std::nullopt;
  bool is_run = false;
  if (from) {
    if (sees_exceptions(accounts, user, app, from->actor)) return done;
    // This node may not know the newest version's types yet.
    const auto type = active->actors.find(from->actor.type);
    is_run = type == active->actors.end() || type->second.is_workflow;
  }
  return [from = std::move(from), is_run, done = std::move(done)](result answered) {
    if (!answered) return done(raft::unexpected(without_processor_exception(answered.error())));
    if (auto shown = from ? public_bytes(answered->data.view(), *from, is_run) : std::nullopt) {
      answered->data = raft::bytes(*std::move(shown));
    }
    done(std::move(answered));
  };
}

}  // namespace troupe::http
