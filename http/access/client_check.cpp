#include "http/access/client_check.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "actors/system_clock.hpp"
#include "codec/catalog.hpp"
#include "codec/group_name.hpp"
#include "durable/app_definition.hpp"
#include "durable/encoding/schema.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/ownership.hpp"
#include "durable/protocol.hpp"
#include "groups/requests/shard_names.hpp"
#include "http/access/client_replies.hpp"
#include "http/access/tenant_names.hpp"
#include "processors/configuration/narrow_actions.hpp"
#include "processors/fixed_width.hpp"

namespace troupe::http {

namespace {

/// As over HTTP, a temporary failure is reported as retriable.
error told(const denial& why) {
  if (why.status != 403) return {error_code::overloaded, why.text, {}};
  return {error_code::refused, why.text, {}, error_reason::access_denied};
}

error not_authorized(const std::string& why) {
  return told({403, "authorization failed: " + why});
}

/// The client's router repeats the request; see group_permissions.hpp.
error group_not_confirmed() {
  return {error_code::no_leader, accounts_not_current().text, {}};
}

/// The user, NUL, the revision, the expiry, the sign-in, and the hash of any service token.
std::string client_name_of(const credential& checked) {
  auto name = checked.user + '\0';
  processors::append_fixed(name, checked.revision);
  processors::append_fixed(name, checked.expiry_s);
  processors::append_fixed(name, checked.sign_in);
  return name + checked.service_token;
}

/// `rest` follows the NUL. Empty unless the credential has ended.
std::string_view why_client_ended(const account_table& accounts, std::string_view user,
                                  std::string_view rest) {
  using processors::fixed_bytes;
  const credential checked{std::string(user), processors::read_fixed(rest),
                           processors::read_fixed(rest.substr(fixed_bytes)),
                           std::string(rest.substr(3 * fixed_bytes)),
                           processors::read_fixed(rest.substr(2 * fixed_bytes))};
  return checked.why_ended(accounts, checked.expiry_s == 0 ? 0 : system_now_ms());
}

bool may_connect(const account_table& accounts, const std::string& user) {
  if (accounts.is_administrator(user)) return true;
  return std::ranges::any_of(accounts.permissions_of(user), [](const auto& row) {
    const auto start = std::string_view(row.resource).substr(0, row.resource.find(':'));
    return start == actor_namespace || start == group_namespace;
  });
}

error check_catalog_access(const account_table& accounts, std::string_view user,
                           const codec::request& r) {
  const auto asked = codec::decode_catalog_request(r.data.view());
  if (!asked) return {error_code::invalid_argument, asked.error().what, {}};
  if (asked->action == codec::catalog_action::place) {
    return not_authorized("only an administrator places a kind");
  }
  if (asked->action == codec::catalog_action::set_quota) {
    return not_authorized("only an administrator sets a quota");
  }
  const bool reads = !codec::is_change(asked->action);
  const bool finds = asked->action == codec::catalog_action::find;
  const auto touched =
      finds ? resource_to_use(asked->name, false) : resource_of_groups(asked->name);
  const auto how = reads ? access_mode::read : access_mode::write;
  if (accounts.permits(user, touched, how)) return {};
  if (accounts.may_soon_permit(user, touched, how)) return group_not_confirmed();
  const auto shown = touched.name.empty() ? "KIND:KEY" : touched.group + ':' + touched.name;
  return not_authorized(std::string("this needs the permission ") + (reads ? "r" : "w") +
                        " on @group:" + shown);
}

/// Nullopt unless the request is a command or a query for a name of the form KIND:KEY. Opening a
/// session is a command.
std::optional<resource> group_used_by(const codec::request& r) {
  using kind = codec::request_kind;
  const bool is_command = r.kind == kind::propose || r.kind == kind::propose_session;
  if (!is_command && r.kind != kind::query && r.kind != kind::query_local) return std::nullopt;
  auto used = resource_to_use(r.group, is_command);
  return used.group.empty() ? std::nullopt : std::optional(std::move(used));
}

struct actor_use {
  durable::actor_address actor;
  std::string action;
  std::string second_action{};  ///< of a start with a signal
};

/// Nullopt unless the request is a call, a query, a poll or a list.
std::optional<actor_use> actor_requested_by(const codec::request& r) {
  namespace auth = processors::auth;
  const auto calling = [](const auto& sent) {
    const std::string prefix(auth::action_call_prefix);
    const std::string signal(durable::signal_after_start(sent.name));
    if (!durable::is_extended_start(sent.name)) return actor_use{sent.actor, prefix + sent.name};
    return actor_use{sent.actor, prefix + "start", signal.empty() ? "" : prefix + signal};
  };
  if (r.kind == codec::request_kind::propose) {
    const auto sent = durable::decode_command(r.data.view());
    const auto* const call = sent ? std::get_if<durable::call_command>(&sent->command) : nullptr;
    if (call != nullptr) return calling(*call);
  } else if (r.kind == codec::request_kind::query || r.kind == codec::request_kind::query_local) {
    const auto sent = durable::decode_query(r.data.view());
    if (!sent) return std::nullopt;
    if (const auto* query = std::get_if<durable::actor_query>(&*sent)) return calling(*query);
    if (const auto* poll = std::get_if<durable::poll_query>(&*sent)) {
      return actor_use{poll->actor, std::string(auth::action_watch)};
    }
    // Only a permission that covers every key with the prefix matches the final '*'.
    if (const auto* list = std::get_if<durable::actors_query>(&*sent)) {
      return actor_use{{list->type, list->prefix + '*'},
                       std::string(list->wants_states ? auth::action_states : auth::action_list)};
    }
  }
  return std::nullopt;
}

/// Otherwise the error would tell a user which other tenants exist. The app's own name is no group,
/// and a client that tries it learns that the app has tenants.
bool is_sent_to_own_tenant(const resource& touched, std::string_view group) {
  const auto name = codec::split_exact_name(group).name;
  return name == touched.group ||
         name == durable::tenant_group_name(touched.group, tenant_in_actor_name(touched.name));
}

error check_actor_access(const account_table& accounts, std::string_view user,
                         const std::string& app, const codec::request& r) {
  const auto use = actor_requested_by(r);
  if (!use) {
    return not_authorized("only administrators may do more than call, watch and list actors");
  }
  const bool writes = r.kind == codec::request_kind::propose;
  resource touched{.namespace_id = std::string(actor_namespace),
                   .group = app,
                   .name = use->actor.type + '/' + use->actor.key,
                   .is_actor = true};
  // Matching a wildcard takes time, and no actor has a longer address or handler name.
  const bool is_address = touched.name.size() <= 2 * durable::key_bytes_max + 1;
  if (!is_address) return durable::check_key("actor type and key", touched.name);
  const bool has_tenants = accounts.has_tenants(app);
  if (has_tenants && !is_sent_to_own_tenant(touched, r.group)) {
    return not_authorized("the key does not start with this group's tenant");
  }
  for (const auto* const action : {&use->action, &use->second_action}) {
    if (action->empty()) continue;
    touched.action = action->substr(0, durable::key_bytes_max);
    // A state may have fields that its queries withhold, so r does not include it.
    const bool is_narrow = *action == processors::auth::action_states;
    const auto broad = writes ? access_mode::write : access_mode::read;
    const auto how = is_narrow ? access_mode::narrow : broad;
    if (accounts.permits(user, touched, how)) continue;
    if (has_tenants && accounts.may_soon_permit(user, touched, how)) return group_not_confirmed();
    if (is_narrow) {
      return not_authorized("this needs the permission states on @actor:" + touched.group + ':' +
                            touched.name);
    }
    return not_authorized(std::string("this needs the permission ") + (writes ? "w" : "r") +
                          " on @actor:" + touched.group + ':' + touched.name + ", or " +
                          touched.action);
  }
  return {};
}

}  // namespace

error check_client_request(
    const account_table& accounts, const std::string& client, const codec::request& r,
    const std::function<std::shared_ptr<const durable::schema>(const std::string&)>& schema_of,
    const std::function<bool(const std::string&)>& is_kind) {
  const auto user = std::string_view(client).substr(0, client.find('\0'));
  if (user.size() < client.size()) {
    const auto rest = std::string_view(client).substr(user.size() + 1);
    if (const auto why = why_client_ended(accounts, user, rest); !why.empty()) {
      return told({403, std::string(why)});
    }
  }
  if (accounts.is_administrator(user)) return {};
  if (r.group == codec::catalog_name) return check_catalog_access(accounts, user, r);
  const auto app = app_addressed_by(accounts, r.group);
  const bool has_tenants = accounts.has_tenants(app);
  if (const auto used = has_tenants ? std::nullopt : group_used_by(r)) {
    // An app's shards have such names too, and no permission for groups must reach them.
    const bool is_permitted = accounts.permits(user, *used, access_mode::narrow);
    if (is_kind && is_kind(used->group)) {
      if (is_permitted) return {};
      if (accounts.may_soon_permit(user, *used, access_mode::narrow)) return group_not_confirmed();
      return not_authorized("this needs the permission " + used->action +
                            " on @group:" + used->group + ':' + used->name);
    }
    if (is_permitted && !(schema_of && schema_of(used->group))) {
      return {error_code::unknown_group, "this node has no kind '" + used->group + "'", {}};
    }
  }
  // With data, it would be a request to the tenant of that name.
  if (r.kind == codec::request_kind::query_local && r.group == groups::shard_count_name(app) &&
      (!has_tenants || r.data.size() == 0)) {
    return {};
  }
  if (auto why = check_actor_access(accounts, user, app, r); why.code != error_code::ok) return why;
  // Any other group would take the bytes for a request of its own.
  if (!schema_of(app)) {
    return {error_code::unknown_group, "this node has no app '" + app + "'", {}};
  }
  return {};
}

actors::client_check check_client_account(std::shared_ptr<authenticator> who) {
  return [who = std::move(who)](const codec::credentials& said, const std::string& address,
                                std::function<void(error)> done) {
    auto judge = [who, has_password = !said.user.empty(),
                  done = std::move(done)](const authenticator::user_or_denial& user) {
      // Nacos clients expect "user not found!" for both.
      if (!user && has_password && user.error().status == 403) {
        return done(told(denial{403, "the user name or the password is wrong"}));
      }
      if (!user) return done(told(user.error()));
      const error welcome{error_code::ok, client_name_of(*user), {}};
      if (may_connect(who->accounts(), user->user)) return done(welcome);
      who->when_current([who, done, name = user->user](bool is_current) {
        // The credentials may have ended in the update that grants the permission.
        const bool must_repeat = !is_current || may_connect(who->accounts(), name);
        done(told(must_repeat ? accounts_not_current() : denial{403, "authorization failed!"}));
      });
    };
    if (said.secret.empty()) {
      return judge(raft::unexpected(
          denial{403, "clients must authenticate with a user and password, or a token"}));
    }
    if (said.user.empty()) return who->by_token(said.secret, judge);
    who->by_password(said.user, said.secret, std::move(judge), address);
  };
}

}  // namespace troupe::http
