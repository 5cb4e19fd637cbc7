#include "http/access/account_table.hpp"

#include <algorithm>
#include <array>
#include <mutex>
#include <shared_mutex>

#include "codec/group_name.hpp"
#include "http/access/service_token.hpp"
#include "http/access/tenant_names.hpp"
#include "processors/configuration/narrow_actions.hpp"
#include "processors/configuration/token_rows.hpp"
#include "processors/wildcard.hpp"

namespace troupe::http {

namespace {

constexpr std::string_view default_namespace = "public";

namespace auth = processors::auth;
using processors::matches_wildcard;

/// Between the group and the name of a resource: neither holds one of these, but both may hold
/// colons.
constexpr std::array<std::string_view, 2> kinds{":naming/", ":config/"};

/// `KIND:KEY` if the permission names one group, or would if its app had tenants. Else empty.
std::string group_named_by(const resource_pattern& pattern) {
  std::string_view key;
  if (pattern.namespace_id == group_namespace) key = pattern.name;
  if (pattern.namespace_id == actor_namespace) key = tenant_in_actor_pattern(pattern.name);
  if (key.empty() || key.contains('*') || pattern.group.contains('*')) return {};
  return (pattern.group + ':').append(key);
}

}  // namespace

resource resource_of_groups(std::string_view name) {
  name = codec::split_exact_name(name).name;
  const auto kind = codec::is_valid_kind(name) ? name : codec::kind_named_by(name);
  if (kind.empty()) return {.namespace_id = {}, .group = {}, .name = {}, .is_group = true};
  return {.namespace_id = std::string(group_namespace),
          .group = std::string(kind),
          .name = kind == name ? "*" : std::string(name.substr(kind.size() + 1)),
          .is_group = true};
}

resource resource_to_use(std::string_view group, bool is_command) {
  auto used = resource_of_groups(codec::is_valid_kind(group) ? "" : group);
  used.action = is_command ? auth::action_command : auth::action_query;
  return used;
}

bool action_permits(std::string_view granted, const resource& what, access_mode how) {
  if (!auth::is_broad_action(granted)) {
    return !what.action.empty() && matches_wildcard(granted, what.action);
  }
  // A removal begins with finding the group's ID, so w permits that too.
  if (what.is_group && how == access_mode::read && !what.action.empty()) return true;
  return how != access_mode::narrow && granted != (how == access_mode::read ? "w" : "r");
}

std::optional<resource_pattern> resource_pattern::parse(std::string_view text) {
  const auto first = text.find(':');
  auto last = text.rfind(':');
  for (const auto kind : kinds) last = std::min(last, text.find(kind));
  const auto id = text.substr(0, first);
  if (id == worker_namespace && first != std::string_view::npos && first == text.rfind(':')) {
    return resource_pattern{std::string(id), std::string(text.substr(first + 1)), {}};
  }
  // An actor's key may contain anything, but an app's name has no colon.
  if (id == actor_namespace) last = text.find(':', id.size() + 1);
  if (last == std::string_view::npos || last <= first) return std::nullopt;
  return resource_pattern{std::string(id.empty() ? default_namespace : id),
                          std::string(text.substr(first + 1, last - first - 1)),
                          std::string(text.substr(last + 1))};
}

bool resource_pattern::covers(const resource& r) const {
  if (r.is_actor != (namespace_id == actor_namespace)) return false;
  if (r.is_group != (namespace_id == group_namespace)) return false;
  if (r.is_worker != (namespace_id == worker_namespace && name.empty())) return false;
  return matches_wildcard(namespace_id, r.namespace_id) && matches_wildcard(group, r.group) &&
         matches_wildcard(name, r.name);
}

bool account_table::is_loaded() const {
  const std::shared_lock lock(guard_);
  return loaded_;
}

std::optional<stored_account> account_table::find(std::string_view user) const {
  const std::shared_lock lock(guard_);
  const auto found = known_.users.find(user);
  return found == known_.users.end() ? std::nullopt : std::optional(found->second);
}

bool account_table::is_administrator(std::string_view user) const {
  const std::shared_lock lock(guard_);
  const auto found = known_.roles.find(user);
  return found != known_.roles.end() && found->second.count(auth::admin_role) > 0;
}

bool account_table::has_administrator() const {
  const std::shared_lock lock(guard_);
  return std::any_of(known_.roles.begin(), known_.roles.end(),
                     [](const auto& of) { return of.second.count(auth::admin_role) > 0; });
}

template <class Suffices>
bool account_table::has_permission(std::string_view user, const Suffices& suffices) const {
  const std::shared_lock lock(guard_);
  const auto roles = known_.roles.find(user);
  if (roles == known_.roles.end()) return false;
  for (const auto& role : roles->second) {
    if (role == auth::admin_role) return true;
    const auto found = known_.permissions.find(role);
    if (found == known_.permissions.end()) continue;
    for (const auto& [written, pattern] : found->second) {
      if (suffices(written.second, pattern)) return true;
    }
  }
  return false;
}

bool account_table::permits_in_tenant(std::string_view user, const resource& what, access_mode how,
                                      bool is_confirmed) const {
  const auto tenant = tenant_in_actor_name(what.name);
  bool is_named = false;
  const bool has_wildcard =
      has_permission(user, [&](std::string_view action, const resource_pattern& pattern) {
        if (!action_permits(action, what, how) || !pattern.covers(what)) return false;
        // A wildcard for the type also matches `TYPE/OTHER_TENANT`.
        const auto named = tenant_in_actor_pattern(pattern.name);
        is_named = is_named || named == tenant;
        return named.empty();
      });
  if (has_wildcard || !is_named || is_confirmed) return has_wildcard || is_named;
  // It may have been revoked while the group was confirmed.
  return is_group_current_((what.group + ':').append(tenant)) &&
         permits_in_tenant(user, what, how, true);
}

bool account_table::permits(std::string_view user, const resource& what, access_mode how) const {
  if (what.is_actor && is_group_current_ && has_tenants(what.group)) {
    return permits_in_tenant(user, what, how, false);
  }
  if (!what.is_group || !is_group_current_) return may_soon_permit(user, what, how);
  bool is_named = false;
  const bool has_wildcard =
      has_permission(user, [&](std::string_view action, const resource_pattern& pattern) {
        if (!action_permits(action, what, how) || !pattern.covers(what)) return false;
        if (pattern.group != what.group || pattern.name != what.name || what.name == "*") {
          return true;
        }
        is_named = true;
        return false;
      });
  // It may have been revoked while the group was confirmed.
  return has_wildcard || (is_named && is_group_current_(what.group + ':' + what.name) &&
                          may_soon_permit(user, what, how));
}

bool account_table::may_soon_permit(std::string_view user, const resource& what,
                                    access_mode how) const {
  if (what.is_actor && has_tenants(what.group)) return permits_in_tenant(user, what, how, true);
  return has_permission(user, [&](std::string_view action, const resource_pattern& pattern) {
    return action_permits(action, what, how) && pattern.covers(what);
  });
}

bool account_table::are_groups_current(std::string_view user) const {
  std::vector<std::string> named;
  std::vector<std::string> tenants;
  const bool may_do_all =
      has_permission(user, [&](std::string_view, const resource_pattern& pattern) {
        auto& list = pattern.namespace_id == group_namespace ? named : tenants;
        if (auto group = group_named_by(pattern); !group.empty()) list.push_back(std::move(group));
        return false;
      });
  for (auto& group : tenants) {
    if (has_tenants(group.substr(0, group.find(':')))) named.push_back(std::move(group));
  }
  return may_do_all || !is_group_current_ ||
         std::ranges::all_of(named, std::cref(is_group_current_));
}

std::optional<account_table::exact_resource> account_table::split_exact_resource(
    std::string_view written) const {
  auto pattern = resource_pattern::parse(written).value_or(resource_pattern{});
  std::string_view key = pattern.name;
  if (pattern.namespace_id == actor_namespace && has_tenants(pattern.group)) {
    key.remove_prefix(std::min(key.size(), key.find('/') + 1));
    const auto at = tenant_in_actor_name(pattern.name).size();
    key = key.substr(0, key.find_first_not_of("0123456789", at + 1));
  } else if (pattern.namespace_id != group_namespace) {
    return std::nullopt;
  }
  auto group = (pattern.group + ':').append(key);
  if (codec::split_exact_name(group).id.is_none()) return std::nullopt;
  const auto id = key.substr(key.find('@'));
  pattern.name.erase(static_cast<std::size_t>(id.data() - pattern.name.data()), id.size());
  return exact_resource{std::move(group),
                        pattern.namespace_id + ':' + pattern.group + ':' + pattern.name};
}

bool account_table::permits_written(std::string_view user, std::string_view written,
                                    std::string_view action, bool is_fresh) const {
  if (action == "rw") {
    return permits_written(user, written, "r", is_fresh) &&
           permits_written(user, written, "w", is_fresh);
  }
  const auto parts = resource_pattern::parse(written);
  if (!parts) return false;
  resource what{parts->namespace_id, parts->group, parts->name,
                parts->namespace_id == actor_namespace, parts->namespace_id == worker_namespace};
  if (written.starts_with(auth::group_resource_prefix)) {
    auto name = written.substr(auth::group_resource_prefix.size());
    if (name.ends_with(":*")) name.remove_suffix(2);  // all groups of the kind
    what = resource_of_groups(name);
  }
  auto how = action == "r" ? access_mode::read : access_mode::write;
  if (!auth::is_broad_action(action)) {
    what.action = action;
    how = access_mode::narrow;
  }
  return is_fresh ? may_soon_permit(user, what, how) : permits(user, what, how);
}

bool account_table::may_issue_in(std::string_view user, std::string_view app) const {
  return has_permission(user, [&](std::string_view action, const resource_pattern& pattern) {
    return action == auth::action_issue && pattern.namespace_id == actor_namespace &&
           matches_wildcard(pattern.group, app);
  });
}

bool account_table::has_permission_in(std::string_view user, std::string_view namespace_id) const {
  if (namespace_id.empty()) namespace_id = default_namespace;
  return has_permission(user, [&](std::string_view, const resource_pattern& pattern) {
    return matches_wildcard(pattern.namespace_id, namespace_id);
  });
}

std::optional<std::string> account_table::owner_of_token(std::string_view hash) const {
  const std::shared_lock lock(guard_);
  const auto found = known_.token_owners.find(hash);
  return found == known_.token_owners.end() ? std::nullopt : std::optional(found->second);
}

bool account_table::has_signed_out(std::string_view user, std::uint64_t sign_in) const {
  if (sign_in == 0) return false;
  const std::shared_lock lock(guard_);
  const auto found = known_.sign_outs.find(user);
  return found != known_.sign_outs.end() && auth::is_signed_out(found->second, sign_in);
}

std::vector<account_table::token_row> account_table::tokens(std::string_view user) const {
  const std::shared_lock lock(guard_);
  std::vector<token_row> rows;
  for (auto at = known_.tokens.lower_bound({std::string(user), {}});
       at != known_.tokens.end() && (user.empty() || at->first.first == user); ++at) {
    rows.push_back({at->first.first, at->first.second, at->second.created_ms});
  }
  return rows;
}

std::vector<account_table::user_row> account_table::users() const {
  const std::shared_lock lock(guard_);
  std::vector<user_row> rows;
  for (const auto& [user, account] : known_.users) rows.push_back({user, account.hash});
  return rows;
}

std::vector<account_table::role_row> account_table::roles() const {
  const std::shared_lock lock(guard_);
  std::vector<role_row> rows;
  for (const auto& [user, bound] : known_.roles) {
    for (const auto& role : bound) rows.push_back({role, user});
  }
  return rows;
}

std::vector<account_table::permission_row> account_table::permissions() const {
  const std::shared_lock lock(guard_);
  std::vector<permission_row> rows;
  for (const auto& [role, permitted] : known_.permissions) {
    for (const auto& [written, pattern] : permitted) {
      rows.push_back({role, written.first, written.second});
    }
  }
  return rows;
}

std::vector<account_table::permission_row> account_table::permissions_of(
    std::string_view user) const {
  const std::shared_lock lock(guard_);
  std::vector<permission_row> rows;
  const auto bound = known_.roles.find(user);
  if (bound == known_.roles.end()) return rows;
  for (const auto& role : bound->second) {
    const auto permitted = known_.permissions.find(role);
    if (permitted == known_.permissions.end()) continue;
    for (const auto& [written, pattern] : permitted->second) {
      rows.push_back({role, written.first, written.second});
    }
  }
  return rows;
}

std::vector<account_table::permission_row> account_table::permissions_naming(
    std::string_view name) const {
  const bool is_kind = codec::is_valid_kind(name);
  const auto wanted = std::string(name).append(is_kind ? ":" : "");
  const std::shared_lock lock(guard_);
  std::vector<permission_row> rows;
  for (auto at = known_.of_one_group.lower_bound({wanted, "", "", ""});
       at != known_.of_one_group.end(); ++at) {
    const auto& [group, written, role, action] = *at;
    if (is_kind ? !group.starts_with(wanted) : group != wanted) break;
    rows.push_back({role, written, action});
  }
  return rows;
}

void account_table::begin() {
  const std::lock_guard lock(guard_);
  loading_.emplace();
}

void account_table::user_put(std::string_view user, const auth::user_record& r) {
  // It fits into a string's own buffer, so copying an account allocates no more for it.
  constexpr std::size_t fingerprint_digits = 15;
  stored_account account{std::string(r.hash), r.revision.value(),
                         hash_of_secret(r.hash).substr(0, fingerprint_digits)};
  const std::lock_guard lock(guard_);
  told().users.insert_or_assign(std::string(user), std::move(account));
}

void account_table::token_put(std::string_view user, std::string_view name,
                              const auth::token_record& r) {
  const std::lock_guard lock(guard_);
  told().tokens[{std::string(user), std::string(name)}] = {std::string(r.hash), r.created_ms};
  told().token_owners[std::string(r.hash)] = user;
}

void account_table::token_erased(std::string_view user, std::string_view name) {
  const std::lock_guard lock(guard_);
  const auto erased = told().tokens.extract({std::string(user), std::string(name)});
  if (erased) told().token_owners.erase(erased.mapped().hash);
}

void account_table::sign_outs_put(std::string_view user, std::string_view row) {
  const std::lock_guard lock(guard_);
  if (row.empty()) {
    told().sign_outs.erase(std::string(user));
  } else {
    told().sign_outs[std::string(user)] = row;
  }
}

void account_table::user_erased(std::string_view user) {
  const std::lock_guard lock(guard_);
  told().users.erase(std::string(user));
}

void account_table::role_bound(std::string_view user, std::string_view role) {
  const std::lock_guard lock(guard_);
  told().roles[std::string(user)].emplace(role);
}

void account_table::role_unbound(std::string_view user, std::string_view role) {
  const std::lock_guard lock(guard_);
  auto& all = told().roles;
  const auto found = all.find(user);
  if (found == all.end()) return;
  found->second.erase(std::string(role));
  if (found->second.empty()) all.erase(found);
}

void account_table::permission_put(const auth::permission& p) {
  auto pattern = resource_pattern::parse(p.resource);
  // Proposed past the HTTP interface, which refuses it: permits nothing, and is listed.
  if (!pattern) pattern.emplace();
  const auto group = group_named_by(*pattern);
  const std::lock_guard lock(guard_);
  told().permissions[std::string(p.role)].insert_or_assign(
      {std::string(p.resource), std::string(p.action)}, std::move(*pattern));
  if (!group.empty()) told().of_one_group.emplace(group, p.resource, p.role, p.action);
}

void account_table::permission_erased(const auth::permission& p) {
  const auto group =
      group_named_by(resource_pattern::parse(p.resource).value_or(resource_pattern{}));
  const std::lock_guard lock(guard_);
  told().of_one_group.erase(
      {group, std::string(p.resource), std::string(p.role), std::string(p.action)});
  auto& all = told().permissions;
  const auto found = all.find(p.role);
  if (found == all.end()) return;
  found->second.erase({std::string(p.resource), std::string(p.action)});
  if (found->second.empty()) all.erase(found);
}

void account_table::loaded() {
  const std::lock_guard lock(guard_);
  if (loading_) known_ = std::move(*loading_);
  loading_.reset();
  loaded_ = true;
}

}  // namespace troupe::http
