#include "processors/accounts.hpp"

#include <array>
#include <utility>

#include "codec/applied_level.hpp"
#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "processors/configuration/account_history.hpp"
#include "processors/configuration/import_marks.hpp"
#include "processors/configuration/narrow_actions.hpp"
#include "processors/configuration/token_rows.hpp"
#include "processors/counted_keys.hpp"
#include "processors/payload.hpp"
#include "processors/refusals.hpp"

namespace troupe::processors {

namespace {

// Names hold no NUL byte, so that NUL parts them.
constexpr counted_keys users{'u'};        // user → record
constexpr counted_keys bindings{'o'};     // user NUL role → empty
constexpr counted_keys permissions{'p'};  // role NUL resource NUL action → empty

/// For a removal of a permission that has succeeded.
bool revokes_for_group(std::string_view bytes) {
  auto removal = auth::decode_narrow_permission(bytes);
  if (!removal) removal = std::get<auth::permission_command>(auth::decode_command(bytes).value());
  const auto resource = removal->permission.resource;
  return resource.starts_with(auth::group_resource_prefix) &&
         resource.find('*') == std::string_view::npos;
}

constexpr std::array<std::string_view, 5> verb_prefixes{
    "USER_", "ROLE_", "PERMISSION_", auth::token_verb_prefix, auth::import_verb_prefix};

reply full(std::size_t max, const std::string& of_what) {
  return operation_failed(
      "Account", "there are " + std::to_string(max) + ' ' + of_what + ", which is the limit");
}

reply done(bool changed) {
  return reply::ok(auth::encode(auth::write_reply{changed}));
}

std::string quoted(std::string_view name) {
  return '\'' + std::string(name) + '\'';
}

std::string joined(std::string_view first, std::string_view second) {
  return std::string(first).append(1, '\0').append(second);
}

/// What stands before and behind the first NUL.
std::pair<std::string_view, std::string_view> split(std::string_view name) {
  const auto at = name.find('\0');
  if (at == std::string_view::npos) return {name, {}};
  return {name.substr(0, at), name.substr(at + 1)};
}

std::string name_of(const auth::permission& p) {
  return joined(joined(p.role, p.resource), p.action);
}

auth::permission permission_in(std::string_view name) {
  const auto [role, rest] = split(name);
  const auto [resource, action] = split(rest);
  return {role, resource, action};
}

std::vector<std::string> roles_of(const persistence::state_view& view, std::string_view user) {
  auto names = bindings.names(view, joined(user, {}));
  for (auto& name : names) name.erase(0, user.size() + 1);
  return names;
}

std::vector<std::string> users_with(const persistence::state_view& view, std::string_view role) {
  std::vector<std::string> found;
  bindings.each(view, {}, {}, [&](std::string_view name, std::string_view) {
    const auto [user, bound] = split(name);
    if (bound == role) found.emplace_back(user);
    return true;
  });
  return found;
}

bool is_admin(const persistence::state_view& view, std::string_view user) {
  return bindings.get(view, joined(user, auth::admin_role)).has_value();
}

std::vector<std::string> token_names_of(const persistence::state_view& view,
                                        std::string_view user) {
  std::vector<std::string> names;
  const auto prefix = auth::token_key(user);
  view.scan(prefix, {}, [&](std::string_view key, std::string_view) {
    names.emplace_back(key.substr(prefix.size()));
    return true;
  });
  return names;
}

/// A restore that changed the account counts as setting its password.
auth::user_record with_last_restore(const persistence::state_view& view, std::string_view user,
                                    auth::user_record r) {
  const auto stored = view.get(auth::restore_key(user));
  if (stored && stored->size() == fixed_bytes) {
    r.revision = std::max(r.revision, raft::log_index{read_fixed(*stored)});
  }
  return r;
}

}  // namespace

bool accounts::understands(std::string_view verb) const {
  for (const auto prefix : verb_prefixes) {
    if (verb.substr(0, prefix.size()) == prefix) return true;
  }
  return false;
}

reply accounts::apply(const command& entry, persistence::state_batch& batch) {
  payload_reader head(entry.data.view(), configuration_format, payload_kind::command);
  const auto verb = head.text("verb");
  if (verb.starts_with(auth::token_verb_prefix)) {
    if (!codec::supports(codec::applied_level(), codec::feature::tokens)) {
      return reply::refused(auth::refusal_below_level(verb));
    }
    const bool is_early = verb == auth::verb_token_sign_out &&
                          !codec::supports(codec::applied_level(), codec::feature::sign_outs);
    if (!is_early) return change_token(entry, batch);
    // What a release with tokens, but without sign-outs, replies.
    return operation_failed("Account", "verb: " + std::string(verb) + " is unknown");
  }
  const bool has_history = codec::supports(codec::applied_level(), codec::feature::account_history);
  if (verb.starts_with(auth::import_verb_prefix)) {
    if (has_history) return auth::apply_import_marks(entry.data.view(), batch);
    return reply::refused(auth::refusal_below_level(verb));
  }
  const bool had_users = users.count(batch) > 0;
  auto result = change_account(entry, batch);
  if (!has_history || !result.success || result.data != done(true).data) return result;
  if (verb == auth::verb_permission_remove && revokes_for_group(entry.data.view())) {
    auth::note_revocation_for_group(batch);
    return result;
  }
  // The salt of the first user's password makes the ID unique.
  const bool begins = !had_users && users.count(batch) > 0;
  const auto id = begins ? codec::checksum64(to_string(entry.index), entry.data.view()) | 1U : 0;
  auth::note_account_change(batch, entry.index, id);
  return result;
}

reply accounts::change_account(const command& entry, persistence::state_batch& batch) {
  if (codec::supports(codec::applied_level(), codec::feature::narrow_permissions)) {
    const auto narrow = auth::decode_narrow_permission(entry.data.view());
    const bool is_early =
        narrow && auth::is_group_action(narrow->permission.action) &&
        !codec::supports(codec::applied_level(), codec::feature::group_permissions);
    if (narrow && !is_early) return change(*narrow, entry.index, batch);
  }
  const auto decoded = auth::decode_command(entry.data.view());
  if (!decoded) return operation_failed("Account", decoded.error().what);
  return std::visit([&](const auto& c) { return change(c, entry.index, batch); }, *decoded);
}

reply accounts::change(const auth::user_command& c, raft::log_index index,
                       persistence::state_batch& batch) {
  if (c.verb == auth::verb_user_remove) return remove_user(c.user, batch);
  if (c.verb == auth::verb_user_admin) return first_administrator(c, index, batch);
  return put_user(c, index, batch);
}

reply accounts::change_token(const command& entry, persistence::state_batch& batch) {
  const auto c = auth::decode_token_command(entry.data.view());
  if (!c) return operation_failed("Account", c.error().what);
  if (c->verb == auth::verb_token_remove) return done(erase_token(c->user, c->name, batch));
  if (c->verb == auth::verb_token_sign_out) return sign_out(c->user, c->sign_in, batch);
  if (!users.get(batch, c->user)) return reply::refused("there is no user " + quoted(c->user));
  const auto key = auth::token_key(c->user, c->name);
  if (batch.get(key)) {
    return reply::refused("user " + quoted(c->user) + " already has a token " + quoted(c->name) +
                          "; choose another name, or revoke it");
  }
  if (token_names_of(batch, c->user).size() >= auth::tokens_per_user_max) {
    return full(auth::tokens_per_user_max, "tokens of this user");
  }
  batch.put(key, auth::encode_token_record(c->record));
  news_.add([user = std::string(c->user), name = std::string(c->name),
             hash = std::string(c->record.hash), at = c->record.created_ms](auto& observer) {
    observer.token_put(user, name, {hash, at});
  });
  return done(true);
}

bool accounts::erase_token(std::string_view user, std::string_view name,
                           persistence::state_batch& batch) {
  const auto key = auth::token_key(user, name);
  if (!batch.get(key)) return false;
  batch.erase(key);
  news_.add([user = std::string(user), name = std::string(name)](auto& observer) {
    observer.token_erased(user, name);
  });
  return true;
}

reply accounts::sign_out(std::string_view user, std::uint64_t sign_in,
                         persistence::state_batch& batch) {
  const auto key = auth::sign_outs_key(user);
  const auto before = batch.get(key).value_or("");
  if (!users.get(batch, user) || auth::is_signed_out(before, sign_in)) return done(false);
  const auto row = auth::with_sign_out(before, sign_in);
  batch.put(key, row);
  news_.add([user = std::string(user), row](auto& observer) { observer.sign_outs_put(user, row); });
  return done(true);
}

/// Only after the change that ends all sign-ins of the user, which the observer must get first.
void accounts::erase_sign_outs(std::string_view user, persistence::state_batch& batch) {
  const auto key = auth::sign_outs_key(user);
  if (!batch.get(key)) return;
  batch.erase(key);
  news_.add([user = std::string(user)](auto& observer) { observer.sign_outs_put(user, {}); });
}

reply accounts::put_user(const auth::user_command& c, raft::log_index index,
                         persistence::state_batch& batch) {
  const bool known = users.get(batch, c.user).has_value();
  if (c.verb == auth::verb_user_add && known) {
    return reply::refused("user " + quoted(c.user) + " already exist!");
  }
  if (c.verb == auth::verb_user_update && !known) {
    return reply::refused("user " + quoted(c.user) + " not exist!");
  }
  if (!known && users.count(batch) >= auth::users_max) return full(auth::users_max, "users");
  write_user(c.user, {c.hash, index}, batch);
  return done(true);
}

reply accounts::first_administrator(const auth::user_command& c, raft::log_index index,
                                    persistence::state_batch& batch) {
  if (!users_with(batch, auth::admin_role).empty()) {
    return reply::refused(std::string(auth::administrator_exists_text));
  }
  // No limit here: rather one user too many than a cluster that nobody may administer.
  write_user(c.user, {c.hash, index}, batch);
  write_binding(c.user, auth::admin_role, batch);
  return done(true);
}

reply accounts::remove_user(std::string_view user, persistence::state_batch& batch) {
  if (is_admin(batch, user)) return reply::refused("cannot delete admin: " + std::string(user));
  if (!users.erase(batch, user)) return done(false);
  for (const auto& role : roles_of(batch, user)) erase_binding(user, role, batch);
  // Below level 4 these rows do not exist, so the writes are those of earlier releases.
  for (const auto& name : token_names_of(batch, user)) erase_token(user, name, batch);
  if (const auto key = auth::restore_key(user); batch.get(key)) batch.erase(key);
  news_.add([user = std::string(user)](auto& observer) { observer.user_erased(user); });
  erase_sign_outs(user, batch);
  return done(true);
}

reply accounts::change(const auth::role_command& c, raft::log_index,
                       persistence::state_batch& batch) {
  const bool adds = c.verb == auth::verb_role_add;
  if (c.role == auth::admin_role) {
    return reply::refused("role 'ROLE_ADMIN' is not permitted to " +
                          std::string(adds ? "create!" : "delete!"));
  }
  if (adds) return bind(c, batch);
  return c.user.empty() ? remove_role(c.role, batch) : done(erase_binding(c.user, c.role, batch));
}

reply accounts::bind(const auth::role_command& c, persistence::state_batch& batch) {
  if (!users.get(batch, c.user)) return reply::refused("user " + quoted(c.user) + " not found!");
  if (bindings.get(batch, joined(c.user, c.role))) {
    return reply::refused("user " + quoted(c.user) + " already bind to the role " + quoted(c.role) +
                          '!');
  }
  if (bindings.count(batch) >= auth::bindings_max) {
    return full(auth::bindings_max, "roles of users");
  }
  write_binding(c.user, c.role, batch);
  return done(true);
}

reply accounts::remove_role(std::string_view role, persistence::state_batch& batch) {
  bool changed = false;
  for (const auto& user : users_with(batch, role)) {
    changed = erase_binding(user, role, batch) || changed;
  }
  // Whoever gets a role of this name later must not find what an earlier one was permitted.
  for (const auto& name : permissions.names(batch, joined(role, {}))) {
    changed = erase_permission(name, batch) || changed;
  }
  return done(changed);
}

reply accounts::change(const auth::permission_command& c, raft::log_index,
                       persistence::state_batch& batch) {
  const auto name = name_of(c.permission);
  if (c.verb == auth::verb_permission_remove) return done(erase_permission(name, batch));
  if (permissions.get(batch, name)) return done(false);
  if (permissions.count(batch) >= auth::permissions_max) {
    return full(auth::permissions_max, "permissions");
  }
  permissions.put(batch, name, {});
  news_.add([name](auto& observer) { observer.permission_put(permission_in(name)); });
  return done(true);
}

void accounts::write_user(std::string_view user, const auth::user_record& r,
                          persistence::state_batch& batch) {
  users.put(batch, user, auth::encode_record(r));
  news_.add([user = std::string(user), hash = std::string(r.hash),
             revision = r.revision](auto& observer) {
    observer.user_put(user, {hash, revision});
  });
  erase_sign_outs(user, batch);
}

void accounts::write_binding(std::string_view user, std::string_view role,
                             persistence::state_batch& batch) {
  bindings.put(batch, joined(user, role), {});
  news_.add([user = std::string(user), role = std::string(role)](auto& observer) {
    observer.role_bound(user, role);
  });
}

bool accounts::erase_binding(std::string_view user, std::string_view role,
                             persistence::state_batch& batch) {
  if (!bindings.erase(batch, joined(user, role))) return false;
  news_.add([user = std::string(user), role = std::string(role)](auto& observer) {
    observer.role_unbound(user, role);
  });
  return true;
}

bool accounts::erase_permission(const std::string& name, persistence::state_batch& batch) {
  if (!permissions.erase(batch, name)) return false;
  news_.add([name](auto& observer) { observer.permission_erased(permission_in(name)); });
  return true;
}

reply accounts::query(std::string_view request, const persistence::state_view& view) const {
  payload_reader head(request, configuration_format, payload_kind::query);
  if (head.text("verb") == auth::query_import_marks) return auth::read_import_marks(request, view);
  const auto q = auth::decode_query(request);
  if (!q) return operation_failed("Account", q.error().what);
  std::vector<std::pair<std::string, std::vector<std::string>>> rows;  // what the reply points into
  auth::users_reply out;
  users.each(view, {}, q->after, [&](std::string_view user, std::string_view) {
    out.more = rows.size() == q->limit;
    if (!out.more) rows.push_back({std::string(user), {}});
    return !out.more;
  });
  for (auto& [user, roles] : rows) {
    roles = roles_of(view, user);
    out.users.push_back({user, {roles.begin(), roles.end()}});
  }
  return reply::ok(auth::encode(out));
}

void accounts::loaded(const persistence::state_view& view) {
  news_.tell_all([&](auto& observer) {
    users.each(view, {}, {}, [&](std::string_view user, std::string_view stored) {
      // Who cannot be read cannot log in: the safe side.
      const auto record = auth::decode_record(stored);
      if (record) observer.user_put(user, with_last_restore(view, user, *record));
      return true;
    });
    view.scan(auth::token_rows_prefix, {}, [&](std::string_view key, std::string_view stored) {
      const auto [user, name] = split(key.substr(auth::token_rows_prefix.size()));
      const auto record = auth::decode_token_record(stored);
      if (record) observer.token_put(user, name, *record);
      return true;
    });
    view.scan(auth::sign_out_rows_prefix, {}, [&](std::string_view key, std::string_view row) {
      observer.sign_outs_put(key.substr(auth::sign_out_rows_prefix.size()), row);
      return true;
    });
    bindings.each(view, {}, {}, [&](std::string_view name, std::string_view) {
      const auto [user, role] = split(name);
      observer.role_bound(user, role);
      return true;
    });
    permissions.each(view, {}, {}, [&](std::string_view name, std::string_view) {
      observer.permission_put(permission_in(name));
      return true;
    });
  });
}

}  // namespace troupe::processors
