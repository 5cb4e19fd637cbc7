// Creates, lists and revokes service tokens: /admin/v1/tokens. The guard admits only
// administrators there. Any user can end their own sign-in: /admin/v1/sign-in.
#include <algorithm>
#include <cctype>

#include "http/access/access_routes.hpp"
#include "http/access/access_services.hpp"
#include "http/access/service_token.hpp"
#include "http/access/split_token.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/long_answer.hpp"
#include "processors/configuration.hpp"
#include "processors/configuration/token_messages.hpp"

namespace troupe::http {

namespace {

using processors::auth::token_command;

/// It needs no quoting in a shell, a table or a log.
bool is_token_name(std::string_view name) {
  const auto is_plain = [](unsigned char c) {
    return c < 0x80 && (std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.');
  };
  return !name.empty() && name.size() <= processors::auth::token_name_bytes_max &&
         name.front() != '-' && std::ranges::all_of(name, is_plain);
}

struct named_token {
  std::string user;
  std::string name;
};

/// Responds itself if the request names no token.
std::optional<named_token> token_named_in(const exchange_ptr& call) {
  const auto form = call->form();
  const auto user = form ? form->find("user").value_or("") : "";
  const auto name = form ? form->find("name").value_or("") : "";
  if (!form) {
    call->respond(invalid_argument(std::string(bad_escape)));
  } else if (user.empty()) {
    call->respond(invalid_argument("user: is required"));
  } else if (!is_token_name(name)) {
    call->respond(invalid_argument(
        "name: must have 1 to 128 letters, digits, '.', '_' or '-', and not start with '-'"));
  } else {
    return named_token{std::string(user), std::string(name)};
  }
  return std::nullopt;
}

void propose_token(const view_ptr& view, const exchange_ptr& call, const token_command& c,
                   const nlohmann::ordered_json& body) {
  const auto subject = std::string(c.name) + " of user " + std::string(c.user);
  const auto applied = [call, subject, done = json_answer(body)](const troupe::response& r) {
    const auto reply = processors::auth::decode_write_reply(r.data.view());
    if (reply && reply->changed) return call->respond(done);
    call->respond(answer_of(404, "not_found", "there is no token " + subject));
  };
  const auto failed = [](const error& why) { return answer_of(why); };
  view->group(std::string(processors::configuration::group_name))
      .propose(raft::bytes(encode_token_command(c)), with_trace(call),
               on_strand(call, applied, failed));
}

void create_token(const view_ptr& view, const exchange_ptr& call, std::uint64_t now_ms) {
  const auto named = token_named_in(call);
  if (!named) return;
  const auto token = make_service_token();
  if (!token) return call->respond(answer_of(500, "internal", "the system has no random numbers"));
  const auto hash = hash_of_secret(*token);
  propose_token(
      view, call, {processors::auth::verb_token_add, named->user, named->name, {hash, now_ms}},
      {{"user", named->user}, {"name", named->name}, {"created_ms", now_ms}, {"token", *token}});
}

void revoke_token(const view_ptr& view, const exchange_ptr& call) {
  const auto named = token_named_in(call);
  if (!named) return;
  propose_token(view, call, {processors::auth::verb_token_remove, named->user, named->name},
                {{"user", named->user}, {"name", named->name}});
}

void list_tokens(const account_table& accounts, const exchange_ptr& call) {
  const auto form = call->form();
  if (!form) return call->respond(invalid_argument(std::string(bad_escape)));
  const auto user = form->find("user");
  if (user && !accounts.find(*user)) {
    return call->respond(answer_of(404, "not_found", "there is no user " + std::string(*user)));
  }
  auto rows = nlohmann::ordered_json::array();
  for (const auto& row : accounts.tokens(user.value_or(""))) {
    rows.push_back({{"user", row.user}, {"name", row.name}, {"created_ms", row.created_ms}});
  }
  call->respond(json_answer({{"tokens", std::move(rows)}}));
}

/// Every response deletes the cookie, which signs the browser out even if the write fails.
void sign_out(const view_ptr& view, const exchange_ptr& call) {
  const auto cookie = cookie_removal(call->request().header("accessToken").value_or(""));
  const auto without_cookie = [cookie](response r) {
    r.headers.emplace_back("Set-Cookie", cookie);
    return r;
  };
  const auto& with = call->signed_in();
  if (!with || with->sign_in == 0) {
    return call->respond(
        without_cookie(invalid_argument("only a sign-in with token=split can be ended")));
  }
  const token_command c{processors::auth::verb_token_sign_out, with->user, {}, {}, with->sign_in};
  const auto applied = [call, without_cookie](const troupe::response&) {
    call->respond(without_cookie(json_answer({{"user", call->user()}})));
  };
  const auto failed = [without_cookie](const error& why) { return without_cookie(answer_of(why)); };
  view->group(std::string(processors::configuration::group_name))
      .propose(raft::bytes(encode_token_command(c)), with_trace(call),
               on_strand(call, applied, failed));
}

}  // namespace

void add_token_routes(router& routes, const view_ptr& view, const access_services& access,
                      const std::function<std::uint64_t()>& now_ms) {
  /// DELETE /admin/v1/sign-in
  /// Ends the sign-in of the request's token on all nodes, and returns its `user`. It fails with
  /// `invalid_argument` for a token without `sid`, and with `refused` below level 8. The response
  /// deletes the cookie even then, or if there is no leader.
  routes.add("DELETE", "/admin/v1/sign-in",
             [view](const exchange_ptr& call, const std::string&) { sign_out(view, call); });
  const std::string path = "/admin/v1/tokens";
  /// POST /admin/v1/tokens
  /// Creates a service token with this `user` and `name`. Only this response has the `token`:
  /// `troupe_` and 64 hexadecimal digits. A name consists of ASCII letters, digits, `.`, `_` and
  /// `-`, and does not start with `-`. It fails with `refused` if the name is taken or the user is
  /// unknown.
  routes.add("POST", path, [view, now_ms](const exchange_ptr& call, const std::string&) {
    create_token(view, call, now_ms());
  });
  /// DELETE /admin/v1/tokens
  /// Revokes the service token with this `user` and `name`, or fails with `not_found`.
  routes.add("DELETE", path,
             [view](const exchange_ptr& call, const std::string&) { revoke_token(view, call); });
  /// GET /admin/v1/tokens
  /// Lists the service `tokens` with `user`, `name` and `created_ms`. `user` selects one user's.
  routes.add("GET", path, [access](const exchange_ptr& call, const std::string&) {
    // An outdated list could omit a token that the operator must revoke.
    access.who->when_current([accounts = access.accounts, call](bool is_current) {
      call->post([accounts, call, is_current] {
        if (is_current) return post_aside(call, [accounts, call] { list_tokens(*accounts, call); });
        call->respond(answer_of({error_code::no_leader, "this node's accounts may be stale", {}}));
      });
    });
  });
}

}  // namespace troupe::http
