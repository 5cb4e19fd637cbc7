// troupectl user, token, role, permission: access control for nodes that run with --auth.
#include <cstdlib>
#include <iostream>
#include <map>

#include "apps/ctl/actor_values.hpp"
#include "apps/ctl/commands.hpp"
#include "apps/ctl/nacos_requests.hpp"
#include "apps/ctl/table.hpp"
#include "apps/ctl/terminal.hpp"
#include "codec/saved_text.hpp"
#include "http/wire/text_forms.hpp"
#include "processors/configuration/account_messages.hpp"
#include "processors/configuration/narrow_actions.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

constexpr const char* users_path = "/nacos/v1/auth/users";
constexpr const char* roles_path = "/nacos/v1/auth/roles";
constexpr const char* permissions_path = "/nacos/v1/auth/permissions";
constexpr const char* tokens_path = "/admin/v1/tokens";

struct account_arguments {
  std::string user;
  std::string role;
  std::string resource;
  std::vector<std::string> actions;
  std::string token_name;
  bool is_local = false;
};

outcome done_or_failed(session& s, const http_request& request, const std::string& text) {
  const auto done = send_to_nacos(s, request);
  if (!done) return raft::unexpected<failure>(done.error());
  return report(s, {{"done", text}}, text);
}

/// Asks for the largest pages, because the node copies the whole list for each.
outcome each_row(session& s, const char* path, bool is_local,
                 const std::function<bool(const json&)>& take) {
  constexpr std::size_t page_items = 10'000;
  return each_item(s, path, {{"search", "accurate"}}, is_local, take, page_items);
}

void add_account_list(CLI::App& parent, const char* help, command& selected,
                      outcome (*run)(session&, const account_arguments&)) {
  const auto [list, listed] = add_command(parent, "list", help, selected, run);
  add_local_flag(*list, listed->is_local);
}

/// Prints a paginated list as a table of the given fields.
outcome list_accounts(session& s, const char* path, bool is_local, const char* name,
                      const std::vector<std::pair<std::string, std::string>>& columns) {
  std::vector<std::string> header;
  header.reserve(columns.size());
  for (const auto& [title, field] : columns) header.push_back(title);
  table lines(header);
  auto shown = json::array();
  auto done = each_row(s, path, is_local, [&](const json& row) {
    auto of_row = json::object();
    std::vector<std::string> cells;
    for (const auto& [title, field] : columns) {
      of_row[field] = row.at(field);
      cells.push_back(cell(row.at(field)));
    }
    shown.push_back(std::move(of_row));
    lines.add(std::move(cells));
    return std::cout.good();
  });
  if (!done.has_value()) return done;
  if (s.output == output_format::json) {
    std::cout << json{{name, shown}} << '\n';
  } else {
    lines.print(std::cout);
  }
  return {};
}

// ---- users -------------------------------------------------------------------------------------

/// Empty if it is not set.
std::string identity_variable(const char* name) {
  const char* const text = std::getenv(name);
  return text == nullptr ? std::string() : codec::decode_variable(text).text;
}

/// Without a password, the server generates one. Beyond loopback, it requires the nodes' identity.
outcome user_first_admin(session& s, const account_arguments&) {
  const auto given = read_new_password("the administrator (empty to generate one)");
  if (!given) return raft::unexpected<failure>(given.error());
  const auto& password = *given;
  auto request = form("POST", std::string(users_path) + "/admin",
                      password ? parameters{{"password", *password}} : parameters{});
  const auto header = identity_variable("TROUPE_AUTH_IDENTITY_KEY");
  const auto secret = identity_variable("TROUPE_AUTH_IDENTITY_VALUE");
  if (!header.empty() && !secret.empty()) request.headers.emplace_back(header, secret);
  const auto made = send_to_nacos(s, request);
  if (!made) {
    if (made.error().message.find(processors::auth::administrator_exists_text) ==
        std::string::npos) {
      return raft::unexpected<failure>(made.error());
    }
    return raft::unexpected<failure>(
        {exit_refused, "an administrator already exists; use: troupectl login nacos"});
  }
  const auto name = cell(made->at("username"));
  auto text = "administrator " + name;
  if (!password) text += ", password " + cell(made->at("password"));
  return report(s, *made, text);
}

outcome user_add(session& s, const account_arguments& arguments) {
  const auto password = read_new_password(arguments.user);
  if (!password) return raft::unexpected<failure>(password.error());
  if (!password->has_value()) return no_password();
  return done_or_failed(
      s, form("POST", users_path, {{"username", arguments.user}, {"password", **password}}),
      "added " + arguments.user);
}

outcome user_password(session& s, const account_arguments& arguments) {
  const auto password = read_new_password(arguments.user);
  if (!password) return raft::unexpected<failure>(password.error());
  if (!password->has_value()) return no_password();
  return done_or_failed(
      s, form("PUT", users_path, {{"username", arguments.user}, {"newPassword", **password}}),
      "changed the password of " + arguments.user);
}

outcome user_delete(session& s, const account_arguments& arguments) {
  const auto query = query_of({{"username", arguments.user}});
  return done_or_failed(s, {"DELETE", users_path + query, {}, {}}, "deleted " + arguments.user);
}

/// Includes each user's roles.
outcome user_list(session& s, const account_arguments& arguments) {
  std::map<std::string, std::vector<std::string>> roles;
  auto done = each_row(s, users_path, arguments.is_local, [&](const json& row) {
    roles[cell(row.at("username"))];
    return true;
  });
  if (!done.has_value()) return done;
  done = each_row(s, roles_path, arguments.is_local, [&](const json& row) {
    const auto user = roles.find(cell(row.at("username")));
    if (user != roles.end()) user->second.push_back(cell(row.at("role")));
    return true;
  });
  if (!done.has_value()) return done;
  auto shown = json::array();
  table lines({"USER", "ROLES"});
  for (const auto& [user, of_user] : roles) {
    shown.push_back({{"username", user}, {"roles", of_user}});
    std::string all;
    for (const auto& role : of_user) all.append(all.empty() ? "" : ",").append(role);
    lines.add({user, all.empty() ? "-" : all});
  }
  if (s.output == output_format::json) {
    std::cout << json{{"users", shown}} << '\n';
  } else {
    lines.print(std::cout);
  }
  return {};
}

// ---- service tokens ----------------------------------------------------------------------------

std::string token_target(const account_arguments& arguments) {
  return tokens_path + query_of({{"user", arguments.user}, {"name", arguments.token_name}});
}

outcome token_create(session& s, const account_arguments& arguments) {
  const auto made = send_for_json(s, {"POST", token_target(arguments), {}, {}});
  if (!made) return raft::unexpected<failure>(made.error());
  return report(s, *made, cell(made->at("token")));
}

struct issue_arguments {
  std::string app;
  std::string subject;
  std::vector<std::string> permissions;
  std::optional<std::uint32_t> seconds;
};

/// From "ACTION,…=TYPE/KEY", where a final '*' makes the key a prefix. Null if it is malformed.
json end_user_permission_in(const std::string& text) {
  const auto equals = text.find('=');
  const auto slash = text.find('/', equals);
  if (slash == std::string::npos) return nullptr;
  json one = {{"type", text.substr(equals + 1, slash - equals - 1)},
              {"actions", CLI::detail::split(text.substr(0, equals), ',')}};
  const auto key = text.substr(slash + 1);
  if (key.ends_with('*')) {
    one["prefix"] = key.substr(0, key.size() - 1);
  } else {
    one["keys"] = json::array({key});
  }
  return one;
}

outcome token_issue(session& s, const issue_arguments& arguments) {
  json body = {{"subject", arguments.subject}};
  for (const auto& text : arguments.permissions) {
    body["permissions"].push_back(end_user_permission_in(text));
  }
  if (arguments.seconds) body["lifetime_ms"] = std::uint64_t{*arguments.seconds} * 1'000;
  // Replacing bytes that are not UTF-8 could name another user.
  std::string text;
  try {
    text = body.dump();
  } catch (const json::type_error&) {
    return raft::unexpected<failure>({exit_usage, "the subject and the keys must be UTF-8"});
  }
  const auto target = "/actors/v1/" + http::percent_encode(arguments.app) + "/end-user-tokens";
  const auto made = send_for_json(s, {"POST", target, text, {}, true});
  if (!made) return raft::unexpected<failure>(made.error());
  return report(s, *made, cell(made->at("token")));
}

void add_issue_command(CLI::App& tokens, command& selected) {
  const auto [issue, given] =
      add_command(tokens, "issue", "print a short-lived token for an end user of an app", selected,
                  token_issue);
  issue->add_option("app", given->app, "name of the app")->required();
  issue->add_option("subject", given->subject, "handlers get the caller user:SUBJECT")->required();
  issue
      ->add_option("permission", given->permissions,
                   "ACTION,...=TYPE/KEY, such as call:show,watch=order/o-1; a final * makes the\n"
                   "key a prefix")
      ->required()
      ->check([](const std::string& text) {
        return end_user_permission_in(text).is_null() ? text + " is not ACTION,...=TYPE/KEY" : "";
      });
  issue->add_option("--seconds", given->seconds, "its lifetime (default: 900)");
}

outcome token_revoke(session& s, const account_arguments& arguments) {
  const auto revoked = send_for_json(s, {"DELETE", token_target(arguments), {}, {}});
  if (!revoked) return raft::unexpected<failure>(revoked.error());
  return report(s, *revoked, "revoked the token " + arguments.token_name + " of " + arguments.user);
}

outcome token_list(session& s, const account_arguments& arguments) {
  const auto query = arguments.user.empty() ? "" : query_of({{"user", arguments.user}});
  const auto listed = send_for_json(s, {"GET", tokens_path + query, {}, {}});
  if (!listed) return raft::unexpected<failure>(listed.error());
  if (s.output == output_format::json) return report(s, *listed, {});
  table lines({"USER", "NAME", "CREATED"});
  for (const auto& row : listed->at("tokens")) {
    lines.add({cell(row.at("user")), cell(row.at("name")), utc_cell(row.at("created_ms"))});
  }
  lines.print(std::cout);
  return {};
}

void add_token_commands(CLI::App& app, command& selected) {
  auto* tokens = app.add_subcommand("token", "manage the tokens of services and end users");
  tokens->require_subcommand(1);
  const auto add_arguments = [](const auto& added) {
    const auto& [to, arguments] = added;
    to->add_option("user", arguments->user, "name of the user")->required();
    to->add_option("name", arguments->token_name, "name of the token")->required();
  };
  add_arguments(add_command(*tokens, "create", "create a service token, and print it once",
                            selected, token_create));
  const auto [list, listed] =
      add_command(*tokens, "list", "list service tokens", selected, token_list);
  list->add_option("user", listed->user, "name of the user (default: all users)");
  add_arguments(
      add_command(*tokens, "revoke", "end a service token permanently", selected, token_revoke));
  add_issue_command(*tokens, selected);
}

// ---- roles and permissions ---------------------------------------------------------------------

outcome role_list(session& s, const account_arguments& arguments) {
  return list_accounts(s, roles_path, arguments.is_local, "roles",
                       {{"ROLE", "role"}, {"USER", "username"}});
}

outcome role_grant(session& s, const account_arguments& arguments) {
  return done_or_failed(
      s, form("POST", roles_path, {{"role", arguments.role}, {"username", arguments.user}}),
      arguments.user + " has the role " + arguments.role);
}

outcome role_revoke(session& s, const account_arguments& arguments) {
  parameters all{{"role", arguments.role}};
  if (!arguments.user.empty()) all.emplace_back("username", arguments.user);
  return done_or_failed(
      s, {"DELETE", roles_path + query_of(all), {}, {}},
      arguments.user.empty()
          ? "revoked the role " + arguments.role + " from all users, with its permissions"
          : arguments.user + " no longer has the role " + arguments.role);
}

/// Each action is a permission of its own.
outcome change_permissions(session& s, const account_arguments& arguments, bool grants) {
  std::string named;
  for (const auto& action : arguments.actions) {
    const parameters one{
        {"role", arguments.role}, {"resource", arguments.resource}, {"action", action}};
    const auto done =
        send_to_nacos(s, grants ? form("POST", permissions_path, one)
                                : http_request{"DELETE", permissions_path + query_of(one), {}, {}});
    if (!done) return raft::unexpected<failure>(done.error());
    named.append(named.empty() ? "" : ", ").append(action);
  }
  const auto text = (grants ? "granted " : "revoked ") + named + " on " + arguments.resource +
                    (grants ? " to " : " from ") + arguments.role;
  return report(s, {{"done", text}}, text);
}

outcome permission_list(session& s, const account_arguments& arguments) {
  return list_accounts(s, permissions_path, arguments.is_local, "permissions",
                       {{"ROLE", "role"}, {"ACTION", "action"}, {"RESOURCE", "resource"}});
}

outcome permission_grant(session& s, const account_arguments& arguments) {
  return change_permissions(s, arguments, true);
}

outcome permission_revoke(session& s, const account_arguments& arguments) {
  return change_permissions(s, arguments, false);
}

/// Returns what is wrong with it. r, w and rw may have any case.
std::string normalize_action(std::string& action) {
  namespace auth = processors::auth;
  if (auth::is_narrow_action(action) || auth::is_group_action(action)) return {};
  for (const auto* broad : {"r", "w", "rw"}) {
    if (!http::equal_ignoring_case(action, broad)) continue;
    action = broad;
    return {};
  }
  return action + " is not " + std::string(auth::actor_actions_text) + ", nor command or query";
}

void add_permission_arguments(CLI::App& app, account_arguments& arguments) {
  app.add_option("role", arguments.role, "name of the role")->required();
  app.add_option("resource", arguments.resource,
                 "@actor:APP:TYPE/KEY, @worker:APP, @group:KIND:KEY,\n"
                 "namespace:group:naming/SERVICE or namespace:group:config/DATA-ID;\n"
                 "* is a wildcard")
      ->required();
  app.add_option("action", arguments.actions,
                 "r, w or rw; for actors also call:HANDLER, watch, list, states or issue;\n"
                 "for groups also command or query")
      ->required()
      ->transform(CLI::Validator(normalize_action, ""));
}

}  // namespace

void add_user_commands(CLI::App& app, command& selected) {
  auto* users = app.add_subcommand("user", "manage users, for nodes that run with --auth");
  users->require_subcommand(1);
  users->footer(
      "Passwords are read from TROUPE_PASSWORD, TROUPE_PASSWORD_FILE, the terminal or the first\n"
      "line of stdin.");
  add_command(*users, "first-admin", "create the first administrator, named nacos", selected,
              user_first_admin);
  add_account_list(*users, "list users and their roles", selected, user_list);
  const auto [add, added] = add_command(*users, "add", "create a user", selected, user_add);
  add->add_option("user", added->user, "name of the user")->required();
  const auto [change, changed] =
      add_command(*users, "password", "change a password", selected, user_password);
  change->add_option("user", changed->user, "name of the user")->required();
  const auto [remove, removed] =
      add_command(*users, "delete", "delete a user", selected, user_delete);
  remove->add_option("user", removed->user, "name of the user")->required();
  add_token_commands(app, selected);
}

void add_role_commands(CLI::App& app, command& selected) {
  auto* roles = app.add_subcommand("role", "manage roles, which link users to permissions");
  roles->require_subcommand(1);
  add_account_list(*roles, "list role assignments", selected, role_list);
  const auto [grant, granted] =
      add_command(*roles, "grant", "grant a role to a user", selected, role_grant);
  grant->add_option("role", granted->role, "name of the role")->required();
  grant->add_option("user", granted->user, "name of the user")->required();
  const auto [revoke, revoked] = add_command(
      *roles, "revoke", "revoke a role from one user or all users", selected, role_revoke);
  revoke->add_option("role", revoked->role, "name of the role")->required();
  revoke->add_option("user", revoked->user, "name of the user (default: all users)");

  auto* permissions = app.add_subcommand("permission", "manage the permissions of roles");
  permissions->require_subcommand(1);
  add_account_list(*permissions, "list permissions", selected, permission_list);
  const auto [allow, allowed] = add_command(*permissions, "grant", "grant a permission to a role",
                                            selected, permission_grant);
  add_permission_arguments(*allow, *allowed);
  const auto [forbid, forbidden] = add_command(
      *permissions, "revoke", "revoke a permission from a role", selected, permission_revoke);
  add_permission_arguments(*forbid, *forbidden);
}

}  // namespace troupe::apps
