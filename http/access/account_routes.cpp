// Logging in, and the administration of users, roles and permissions: /nacos/v1/auth.
// nacos/behaviour#authentication. Who may call what is the guard's matter.
#include <openssl/rand.h>

#include <array>

#include "actors/recent_events.hpp"
#include "http/access/access_routes.hpp"
#include "http/access/access_services.hpp"
#include "http/access/split_token.hpp"
#include "http/dialect/nacos_page.hpp"
#include "http/dialect/nacos_result.hpp"
#include "http/dialect/nacos_texts.hpp"
#include "http/dialect/naming_parameters.hpp"
#include "http/dialect/naming_text.hpp"
#include "http/dialect/request_guarantees.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/long_answer.hpp"
#include "processors/configuration.hpp"
#include "processors/configuration/account_messages.hpp"
#include "processors/configuration/narrow_actions.hpp"
#include "processors/wildcard.hpp"
#include "troupe/kinds.hpp"

namespace troupe::http {

namespace {

namespace auth = processors::auth;
using json = nlohmann::ordered_json;

constexpr std::string_view group_name = processors::configuration::group_name;
/// What clients carry along, and nobody looks at, while authentication is off.
constexpr std::string_view token_when_disabled = "AUTH_DISABLED";
constexpr std::string_view first_administrator = "nacos";
constexpr std::uint64_t page_size_max = 10'000;
constexpr std::uint64_t page_max = std::uint64_t{1} << 31U;

response caused_by(unsigned status, const std::string& text) {
  return plain_text(status, "caused: " + text + ";");
}

/// A rule of the group is the caller's fault; nacos/behaviour#failures for the rest.
response write_failed(const error& e) {
  const bool is_wrong = e.code == error_code::refused || e.code == error_code::invalid_argument;
  return caused_by(is_wrong ? 400 : 500, failure_text(e, group_name));
}

/// Why the text cannot be a name; nothing when it can.
std::optional<response> check_name(std::string_view param, std::string_view text,
                                   std::size_t bytes_max) {
  const auto facts = examine(text);
  const bool has_control = std::any_of(text.begin(), text.end(), [](char c) {
    return static_cast<unsigned char>(c) < 0x20 || c == 0x7f;
  });
  if (text.size() <= bytes_max && facts.valid && !has_control) return std::nullopt;
  return caused_by(400, std::string(param) +
                            ": must be UTF-8 without control characters, of at "
                            "most " +
                            std::to_string(bytes_max) + " bytes");
}

/// A handler would take such an account for an end user.
std::optional<response> check_new_user(std::string_view user) {
  if (!user.starts_with(end_user_prefix)) return std::nullopt;
  return caused_by(400, "username: must not start with user:, which marks end users");
}

std::optional<response> check_password(std::string_view param, std::string_view password) {
  const bool fits = !password.empty() && password.size() <= password_bytes_max &&
                    password.find('\0') == std::string_view::npos;
  if (fits) return std::nullopt;
  return caused_by(400, std::string(param) + ": must have 1 to " +
                            std::to_string(password_bytes_max) +
                            " bytes, none of them NUL: bcrypt ignores the rest");
}

/// Rejects a permission for workers that would permit nothing.
std::optional<response> check_worker_permission(std::string_view resource,
                                                std::string_view action) {
  const auto colon = resource.find(':');
  if (resource.substr(0, colon) != worker_namespace) return std::nullopt;
  const auto app = colon == std::string_view::npos ? "" : resource.substr(colon + 1);
  if (app.empty() || app.find_first_of(":/") != std::string_view::npos) {
    return caused_by(400, "resource: must be @worker:APP, as in @worker:shop");
  }
  if (action == "r") return caused_by(400, "action: a worker needs w");
  return std::nullopt;
}

std::optional<response> check_action(std::string_view resource, std::string_view action) {
  if (auth::is_broad_action(action)) return std::nullopt;
  if (resource.starts_with(auth::actor_resource_prefix)) {
    if (auth::is_narrow_action(action)) return std::nullopt;
    return caused_by(400, "action: is not " + std::string(auth::actor_actions_text));
  }
  if (auth::is_narrow_action(action)) {
    return caused_by(400, "action: is only for a resource @actor:APP:TYPE/KEY");
  }
  if (auth::is_group_action(action) && !resource.starts_with(auth::group_resource_prefix)) {
    return caused_by(400, "action: is only for a resource @group:KIND:KEY");
  }
  return std::nullopt;
}

/// A proxy on this machine connects over loopback too, but usually names its client. A sidecar that
/// forwards TCP cannot, and Istio's uses another loopback address.
bool is_from_this_machine(const request& r) {
  return (r.remote == "127.0.0.1" || r.remote == "::1") && !r.header("X-Forwarded-For") &&
         !r.header("X-Real-IP") && !r.header("Forwarded");
}

std::string random_password() {
  constexpr std::string_view letters =
      "ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz23456789-_";
  std::array<unsigned char, 20> bytes{};
  if (RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) != 1) return {};
  std::string password;
  for (const auto b : bytes) password.push_back(letters[b % letters.size()]);
  return password;
}

class account_api : public std::enable_shared_from_this<account_api> {
 public:
  account_api(view_ptr view, const access_services& access)
      : view_(std::move(view)), who_(access.who), accounts_(access.accounts) {}

  void add_to(router& routes);

 private:
  using method = void (account_api::*)(const exchange_ptr&, const naming_parameters&);
  handler handled_by(method m, std::initializer_list<const char*> required = {});
  /// For a route that copies all users, roles or permissions.
  handler listed_by(method m);

  void log_in(const exchange_ptr& call, const naming_parameters& p);
  void add_user(const exchange_ptr& call, const naming_parameters& p);
  void change_password(const exchange_ptr& call, const naming_parameters& p);
  void change_own_password(const exchange_ptr& call, const naming_parameters& p);
  void import_user(const exchange_ptr& call, const naming_parameters& p);
  void remove_user(const exchange_ptr& call, const naming_parameters& p);
  void list_users(const exchange_ptr& call, const naming_parameters& p);
  void search_users(const exchange_ptr& call, const naming_parameters& p);
  void add_administrator(const exchange_ptr& call, const naming_parameters& p);
  void add_role(const exchange_ptr& call, const naming_parameters& p);
  void remove_role(const exchange_ptr& call, const naming_parameters& p);
  void list_roles(const exchange_ptr& call, const naming_parameters& p);
  void search_roles(const exchange_ptr& call, const naming_parameters& p);
  void add_permission(const exchange_ptr& call, const naming_parameters& p);
  void remove_permission(const exchange_ptr& call, const naming_parameters& p);
  void list_permissions(const exchange_ptr& call, const naming_parameters& p);

  void propose(const exchange_ptr& call, const auth::command& c, response done) const;
  void propose_user(const exchange_ptr& call, std::string_view verb, const std::string& user,
                    const std::string& password, response done) const;
  /// A resource with a group's exact name stands for its plain name, while that group exists.
  void propose_permission(const exchange_ptr& call, std::string_view verb,
                          const naming_parameters& p, response done) const;
  [[nodiscard]] response logged_in(const credential& checked, bool is_split) const;

  view_ptr view_;
  std::shared_ptr<authenticator> who_;
  std::shared_ptr<const account_table> accounts_;
};

handler account_api::handled_by(method m, std::initializer_list<const char*> required) {
  return [self = shared_from_this(), m, required = std::vector<const char*>(required)](
             const exchange_ptr& call, const std::string&) {
    const auto p = naming_parameters::of(call->form());
    if (!p) return call->respond(p.error());
    for (const auto* name : required) {
      const auto given = p->as_sent(name);
      if (!given || given->empty()) {
        return call->respond(plain_text(400, "Param '" + std::string(name) + "' is required."));
      }
    }
    (self.get()->*m)(call, *p);
  };
}

handler account_api::listed_by(method m) {
  return [list = handled_by(m), who = who_](const exchange_ptr& call, const std::string& rest) {
    const auto respond = [list, call, rest](bool may_list) {
      if (may_list) return post_aside(call, [list, call, rest] { list(call, rest); });
      call->respond(caused_by(503, std::string(may_be_behind_mark) + ": it reaches no leader"));
    };
    if (!asks_for_linearizable(call->request())) return respond(true);
    who->when_current([call, respond](bool is_current) {
      call->post([respond, is_current] { respond(is_current); });
    });
  };
}

void account_api::add_to(router& routes) {
  const std::string base = "/nacos/v1/auth";
  for (const auto* login :
       {"/nacos/v1/auth/login", "/nacos/v1/auth/users/login", "/nacos/v3/auth/user/login"}) {
    routes.add("POST", login, handled_by(&account_api::log_in, {"username", "password"}));
  }
  routes.add("POST", base + "/users/admin", handled_by(&account_api::add_administrator));
  routes.add("POST", base + "/users", handled_by(&account_api::add_user, {"username", "password"}));
  routes.add("PUT", base + "/users",
             handled_by(&account_api::change_password, {"username", "newPassword"}));
  routes.add("PUT", base + "/users/password",
             handled_by(&account_api::change_own_password, {"oldPassword", "newPassword"}));
  routes.add("POST", "/admin/v1/import/user",
             handled_by(&account_api::import_user, {"username", "hash"}));
  routes.add("DELETE", base + "/users", handled_by(&account_api::remove_user, {"username"}));
  routes.add("GET", base + "/users", listed_by(&account_api::list_users));
  routes.add("GET", base + "/users/search", listed_by(&account_api::search_users));
  routes.add("POST", base + "/roles", handled_by(&account_api::add_role, {"role", "username"}));
  routes.add("DELETE", base + "/roles", handled_by(&account_api::remove_role, {"role"}));
  routes.add("GET", base + "/roles", listed_by(&account_api::list_roles));
  routes.add("GET", base + "/roles/search", listed_by(&account_api::search_roles));
  const std::initializer_list<const char*> permission{"role", "resource", "action"};
  routes.add("POST", base + "/permissions", handled_by(&account_api::add_permission, permission));
  routes.add("DELETE", base + "/permissions",
             handled_by(&account_api::remove_permission, permission));
  routes.add("GET", base + "/permissions", listed_by(&account_api::list_permissions));
}

// ---- logging in --------------------------------------------------------------------------------

response account_api::logged_in(const credential& checked, bool is_split) const {
  const auto& user = checked.user;
  const auto& settings = who_->settings();
  const auto token = settings.enabled ? who_->token_for(checked, is_split)
                                      : std::optional(std::string(token_when_disabled));
  if (!token) return plain_text(403, "user not found!");
  const auto parts =
      is_split ? split_for_browser(*token, settings.token_lifetime) : split_token{*token, {}};
  auto r = json_answer({{"accessToken", parts.front},
                        {"tokenTtl", settings.token_lifetime.count()},
                        {"globalAdmin", !settings.enabled || accounts_->is_administrator(user)},
                        {"username", user}});
  if (is_split) {
    r.headers.emplace_back("Set-Cookie", parts.cookie);
  } else {
    r.headers.emplace_back("Authorization", "Bearer " + *token);
  }
  return r;
}

void account_api::log_in(const exchange_ptr& call, const naming_parameters& p) {
  const std::string user(*p.as_sent("username"));
  if (!who_->settings().enabled) return call->respond(logged_in({user}, false));
  who_->by_password(
      user, std::string(*p.as_sent("password")),
      [self = shared_from_this(), call, is_split = p.find("token") == "split"](const auto& who) {
        call->respond(who ? self->logged_in(*who, is_split)
                          : plain_text(who.error().status, who.error().text));
      },
      call->request().remote);
}

// ---- users -------------------------------------------------------------------------------------

void account_api::propose(const exchange_ptr& call, const auth::command& c, response done) const {
  // Noted here, because these routes also reject a request with status 200.
  auto accepted = [call, done = std::move(done)](const troupe::response&) {
    const auto& r = call->request();
    actors::note_event(actors::event_kind::command,
                       std::string(r.method).append(" ").append(r.path), call->user());
    call->respond(done);
  };
  view_->group(std::string(group_name))
      .propose(raft::bytes(auth::encode(c)), with_trace(call),
               on_strand(call, std::move(accepted), write_failed));
}

void account_api::propose_user(const exchange_ptr& call, std::string_view verb,
                               const std::string& user, const std::string& password,
                               response done) const {
  const bool taken = who_->hasher().hash(
      password, [self = shared_from_this(), call, verb, user, done = std::move(done)](auto hash) {
        if (!hash) return call->respond(caused_by(500, "the password cannot be hashed"));
        self->propose(call, auth::user_command{verb, user, *hash}, done);
      });
  if (!taken)
    call->respond(caused_by(503, std::string(password_queue_mark) + " to be hashed; try again"));
}

void account_api::add_user(const exchange_ptr& call, const naming_parameters& p) {
  const auto user = p.text("username");
  const std::string password(*p.as_sent("password"));
  if (auto bad = check_name("username", user, auth::user_bytes_max)) return call->respond(*bad);
  if (auto bad = check_password("password", password)) return call->respond(*bad);
  if (user == first_administrator && !accounts_->find(user)) {
    return call->respond(rest_result(
        409, "nacos is the administrator: create it with POST /nacos/v1/auth/users/admin",
        nullptr));
  }
  // The log decides; this spares the work of hashing.
  if (accounts_->find(user)) {
    return call->respond(caused_by(400, "user '" + user + "' already exist!"));
  }
  if (auto bad = check_new_user(user)) return call->respond(*bad);
  propose_user(call, auth::verb_user_add, user, password, rest_result_ok("create user ok!"));
}

void account_api::change_password(const exchange_ptr& call, const naming_parameters& p) {
  const auto user = p.text("username");
  const std::string password(*p.as_sent("newPassword"));
  if (auto bad = check_name("username", user, auth::user_bytes_max)) return call->respond(*bad);
  if (auto bad = check_password("newPassword", password)) return call->respond(*bad);
  propose_user(call, auth::verb_user_update, user, password, rest_result_ok("update user ok!"));
}

/// A token alone does not suffice: somebody may have found it.
void account_api::change_own_password(const exchange_ptr& call, const naming_parameters& p) {
  const auto user = call->user();
  if (user.empty()) {
    return call->respond(
        rest_result(401, "authentication is off, so no user is signed in", nullptr));
  }
  const std::string password(*p.as_sent("newPassword"));
  if (auto bad = check_password("newPassword", password)) return call->respond(*bad);
  who_->by_password(
      user, std::string(*p.as_sent("oldPassword")),
      [self = shared_from_this(), call, user, password](const auto& who) {
        if (who) {
          return self->propose_user(call, auth::verb_user_update, user, password,
                                    rest_result_ok("update user ok!"));
        }
        const auto& why = who.error();
        call->respond(why.status == 403 ? caused_by(400, "oldPassword: is incorrect")
                                        : plain_text(why.status, why.text));
      },
      call->request().remote);
}

/// A user of another server, whose password nobody here knows.
void account_api::import_user(const exchange_ptr& call, const naming_parameters& p) {
  const auto user = p.text("username");
  const auto hash = p.text("hash");
  if (auto bad = check_name("username", user, auth::user_bytes_max)) return call->respond(*bad);
  // Each step of the cost doubles the time for which a sign-in holds a thread: 14 is a second.
  if (!auth::is_bcrypt(hash) || !parse_number(hash.substr(4, 2), 4, 14)) {
    return call->respond(caused_by(400, "hash: must be a bcrypt hash with a cost from 4 to 14"));
  }
  if (auto bad = check_new_user(user); bad && !accounts_->find(user)) return call->respond(*bad);
  const auto verb = p.find("role") == auth::admin_role ? auth::verb_user_admin
                    : accounts_->find(user)            ? auth::verb_user_update
                                                       : auth::verb_user_add;
  propose(call, auth::user_command{verb, user, hash}, rest_result_ok("import user ok!"));
}

void account_api::remove_user(const exchange_ptr& call, const naming_parameters& p) {
  const auto user = p.text("username");
  if (auto bad = check_name("username", user, auth::user_bytes_max)) return call->respond(*bad);
  propose(call, auth::user_command{auth::verb_user_remove, user, {}},
          rest_result_ok("delete user ok!"));
}

void account_api::add_administrator(const exchange_ptr& call, const naming_parameters& p) {
  // As above. A node that does not know yet asks the log in vain.
  if (accounts_->has_administrator()) {
    return call->respond(rest_result(409, auth::administrator_exists_text, nullptr));
  }
  const auto& r = call->request();
  if (who_->settings().enabled && !is_from_this_machine(r) && !who_->is_server(r)) {
    return call->respond(
        plain_text(403,
                   "the first administrator can be created only over loopback, or with the "
                   "--auth-identity-key header: set TROUPE_AUTH_IDENTITY_KEY and "
                   "TROUPE_AUTH_IDENTITY_VALUE, and run troupectl user first-admin"));
  }
  auto password = std::string(p.as_sent("password").value_or(""));
  if (password.empty()) password = random_password();
  if (auto bad = check_password("password", password)) return call->respond(*bad);
  propose_user(call, auth::verb_user_admin, std::string(first_administrator), password,
               json_answer({{"username", first_administrator}, {"password", password}}));
}

// ---- lists -------------------------------------------------------------------------------------

std::optional<page_request> read_page(const naming_parameters& p) {
  const auto number = parse_number(p.find("pageNo").value_or("1"), 0, page_max);
  const auto size = parse_number(p.find("pageSize").value_or("10"), 1, page_max);
  if (!number || !size) return std::nullopt;
  return page_request{std::max<std::uint64_t>(*number, 1), std::min(*size, page_size_max)};
}

/// Whether `text` is what the parameter asks for: anything, itself, or with '*' when `blur`.
bool is_wanted(const naming_parameters& p, std::string_view param, std::string_view text) {
  const auto wanted = p.find(param);
  if (!wanted) return true;
  return p.find("search") == "blur" ? processors::matches_wildcard(*wanted, text) : *wanted == text;
}

template <class Row, class Wanted, class Shape>
void respond_with_page(const exchange_ptr& call, const naming_parameters& p, std::vector<Row> rows,
                       const Wanted& wanted, const Shape& shape) {
  const auto page = read_page(p);
  if (!page) {
    return call->respond(
        caused_by(400, "pageNo: from 1; pageSize: from 1 to " + std::to_string(page_size_max)));
  }
  rows.erase(std::remove_if(rows.begin(), rows.end(), [&](const Row& r) { return !wanted(r); }),
             rows.end());
  call->respond(json_answer(nacos_page(rows, *page, shape)));
}

void account_api::list_users(const exchange_ptr& call, const naming_parameters& p) {
  respond_with_page(
      call, p, accounts_->users(), [&](const auto& u) { return is_wanted(p, "username", u.user); },
      [](const auto& u) {
        return json{{"username", u.user}, {"password", u.hash}};
      });
}

void account_api::search_users(const exchange_ptr& call, const naming_parameters& p) {
  json names = json::array();
  for (const auto& u : accounts_->users()) {
    if (u.user.find(p.text("username")) != std::string::npos) names.push_back(u.user);
  }
  call->respond(json_answer(names));
}

// ---- roles and permissions ---------------------------------------------------------------------

void account_api::add_role(const exchange_ptr& call, const naming_parameters& p) {
  const auto role = p.text("role");
  const auto user = p.text("username");
  if (auto bad = check_name("role", role, auth::role_bytes_max)) return call->respond(*bad);
  propose(call, auth::role_command{auth::verb_role_add, role, user},
          rest_result_ok("add role ok!"));
}

void account_api::remove_role(const exchange_ptr& call, const naming_parameters& p) {
  const auto role = p.text("role");
  const auto user = p.text("username");
  propose(
      call, auth::role_command{auth::verb_role_remove, role, user},
      rest_result_ok(user.empty() ? "delete role ok!" : "delete role of user " + user + " ok!"));
}

void account_api::list_roles(const exchange_ptr& call, const naming_parameters& p) {
  respond_with_page(
      call, p, accounts_->roles(),
      [&](const auto& r) {
        return is_wanted(p, "username", r.user) && is_wanted(p, "role", r.role);
      },
      [](const auto& r) {
        return json{{"role", r.role}, {"username", r.user}};
      });
}

void account_api::search_roles(const exchange_ptr& call, const naming_parameters& p) {
  std::set<std::string> found;
  for (const auto& r : accounts_->roles()) {
    if (r.role.find(p.text("role")) != std::string::npos) found.insert(r.role);
  }
  call->respond(json_answer(json(found)));
}

void account_api::propose_permission(const exchange_ptr& call, std::string_view verb,
                                     const naming_parameters& p, response done) const {
  const auto change = [self = shared_from_this(), call, verb, role = p.text("role"),
                       action = p.text("action"),
                       done = std::move(done)](const std::string& resource) {
    self->propose(call, auth::permission_command{verb, {role, resource, action}}, done);
  };
  const auto resource = p.text("resource");
  const auto exact = accounts_->split_exact_resource(resource);
  if (!exact) return change(resource);
  const auto& group = exact->group;
  const auto catalog = std::dynamic_pointer_cast<group_catalog>(view_);
  if (!catalog) return call->respond(caused_by(404, "resource: there is no group " + group));
  const auto proceed = [call, change, plain = exact->plain](const error& why) {
    if (why.code == error_code::ok) return change(plain);
    const bool is_gone = why.code == error_code::unknown_group;
    call->respond(caused_by(is_gone ? 404 : 503, "resource: " + why.message));
  };
  catalog->find_group(
      group, query_options{}.timeout, [call, proceed](const group_catalog::identified& found) {
        call->post([proceed, why = found ? error{} : found.error()] { proceed(why); });
      });
}

void account_api::add_permission(const exchange_ptr& call, const naming_parameters& p) {
  const auto role = p.text("role");
  const auto resource = p.text("resource");
  const auto action = p.text("action");
  if (auto bad = check_name("role", role, auth::role_bytes_max)) return call->respond(*bad);
  if (auto bad = check_name("resource", resource, auth::resource_bytes_max)) {
    return call->respond(*bad);
  }
  if (auto bad = check_worker_permission(resource, action)) return call->respond(*bad);
  const auto pattern = resource_pattern::parse(resource);
  if (!pattern) {
    return call->respond(caused_by(400, "resource: must be namespace:group:name, as in dev:*:*"));
  }
  // Every request for actors names TYPE/KEY.
  if (pattern->namespace_id == actor_namespace &&
      pattern->name.find_first_of("/*") == std::string::npos) {
    return call->respond(
        caused_by(400, "resource: must be @actor:APP:TYPE/KEY, as in @actor:shop:order/*"));
  }
  if (auto bad = check_action(resource, action)) return call->respond(*bad);
  propose_permission(call, auth::verb_permission_add, p, rest_result_ok("add permission ok!"));
}

void account_api::remove_permission(const exchange_ptr& call, const naming_parameters& p) {
  if (auto bad = check_action(p.text("resource"), p.text("action"))) return call->respond(*bad);
  propose_permission(call, auth::verb_permission_remove, p,
                     rest_result_ok("delete permission ok!"));
}

void account_api::list_permissions(const exchange_ptr& call, const naming_parameters& p) {
  const auto resource = p.find("resource");
  const auto action = p.find("action");
  if (p.find("role") && resource && action && !p.find("search")) {
    const auto all = accounts_->permissions();
    return call->respond(result_ok(std::any_of(all.begin(), all.end(), [&](const auto& each) {
      return each.role == p.find("role") && each.resource == resource && each.action == action;
    })));
  }
  respond_with_page(
      call, p, accounts_->permissions(),
      [&](const auto& r) { return is_wanted(p, "role", r.role); },
      [](const auto& r) {
        return json{{"role", r.role}, {"resource", r.resource}, {"action", r.action}};
      });
}

}  // namespace

void add_account_routes(router& routes, const view_ptr& view, const access_services& access) {
  std::make_shared<account_api>(view, access)->add_to(routes);
  add_import_mark_routes(routes, view);
}

}  // namespace troupe::http
