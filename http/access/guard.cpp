#include "http/access/guard.hpp"

#include <algorithm>
#include <array>
#include <ctime>

#include "http/access/foreign_page.hpp"
#include "http/dialect/nacos_result.hpp"
#include "http/dialect/naming_parameters.hpp"
#include "http/wire/json_answer.hpp"
#include "processors/configuration/narrow_actions.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

/// "2023-11-14T22:13:20.000+00:00", as containers of Nacos servers write it.
std::string timestamp(std::uint64_t ms) {
  const auto seconds = static_cast<std::time_t>(ms / 1'000);
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  std::array<char, 32> text{};
  const auto size = std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%S", &parts);
  auto fraction = std::to_string(ms % 1'000);
  fraction.insert(0, 3 - fraction.size(), '0');
  return std::string(text.data(), size) + '.' + fraction + "+00:00";
}

std::string_view reason_of(unsigned status) {
  return status == 403 ? "Forbidden" : status == 429 ? "Too Many Requests" : "Service Unavailable";
}

bool begins_with(std::string_view text, std::string_view prefix) {
  return text.substr(0, prefix.size()) == prefix;
}

request without_body(request r) {
  r.body = {};
  return r;
}

form_ptr whole_form(const exchange& call, const access_need& need) {
  auto form = call.form();
  // Where access does not depend on parameters, bodies have any bytes, which curl calls forms.
  const bool is_opaque =
      need.what == access_class::administrator || begins_with(call.request().path, "/actors/") ||
      begins_with(call.request().path, "/admin/v1/groups/") ||
      begins_with(call.request().path, "/workers/") ||
      (need.what == access_class::signed_in && !begins_with(call.request().path, "/nacos"));
  if (form || !is_opaque) return form;
  return read_form(without_body(call.request()));
}

/// As the interface that the path belongs to says it. nacos/behaviour#answers.
response refusal_over_http(const request& r, const denial& why, std::uint64_t now_ms) {
  if (!begins_with(r.path, "/nacos")) {
    if (why.status == 403) return answer_of(403, "forbidden", why.text);
    const auto code = why.depends_on_accounts ? error_code::no_leader : error_code::overloaded;
    return answer_of({code, why.text, {}});
  }
  if (begins_with(r.path, "/nacos/v2") || begins_with(r.path, "/nacos/v3")) {
    return result_error(why.status,
                        why.status == 403 ? nacos_code::access_denied : nacos_code::server_error,
                        why.text);
  }
  return json_answer(why.status, {{"timestamp", timestamp(now_ms)},
                                  {"status", why.status},
                                  {"error", reason_of(why.status)},
                                  {"message", why.text},
                                  {"path", r.path}});
}

/// Such as "The token lacks the permission call:add on @actor:shop:cart/ann".
std::string describe_missing(std::string_view subject, const resource& what, access_mode how) {
  auto text = std::string(subject) + " lacks the permission " + what.action;
  if (what.action.empty()) text += how == access_mode::read ? 'r' : 'w';
  text += " on " + what.namespace_id + ':' + what.group;
  return what.name.empty() ? text : text + ':' + what.name;
}

}  // namespace

guard::guard(std::shared_ptr<authenticator> who, std::function<std::uint64_t()> now_ms)
    : guard(std::move(who), [now_ms = std::move(now_ms)](const request& r, const denial& why) {
        return refusal_over_http(r, why, now_ms());
      }) {}

struct guard::asked {
  exchange_ptr call;
  access_need need;
  form_ptr form;
  std::function<void()> pass;
};

template <class Condition>
void guard::conclude(const exchange_ptr& call, const std::string& user,
                     const Condition& is_permitted, const std::function<void()>& pass,
                     const std::function<void()>& again,
                     const std::function<std::string()>& explain) const {
  if (is_permitted()) {
    call->set_user(user);
    return pass();
  }
  who_->when_current([this, call, is_permitted, again, explain](bool is_current) {
    call->post([this, call, is_permitted, again, explain, is_current] {
      if (!is_current) return call->respond(refusal_(call->request(), accounts_not_current()));
      if (is_permitted()) return again();
      denial why{403, "authorization failed!"};
      if (const auto cause = explain ? explain() : ""; !cause.empty()) why.text += ' ' + cause;
      call->respond(refusal_(call->request(), why));
    });
  });
}

std::optional<response> guard::reject_foreign_page(const request& r) const {
  if (!who_->settings().hosts.accepts(r.header("Host").value_or(""))) return refuse_host(r);
  if (is_sent_by_foreign_page(r)) return refuse_page(r);
  return std::nullopt;
}

gate guard::gate_for(access_class what) const {
  return [this, what](const exchange_ptr& call, std::function<void()> pass) {
    if (auto rejected = reject_foreign_page(call->request())) {
      return call->respond(std::move(*rejected));
    }
    admit(call, {what, mode_of(call->request().method)}, std::move(pass));
  };
}

void guard::permit(const exchange_ptr& call, access_mode how,
                   std::function<std::vector<resource>()> touched,
                   std::function<void()> pass) const {
  if (!who_->settings().enabled || who_->is_server(call->request())) return pass();
  const auto form = call->form();
  if (!form) return call->respond(plain_text(400, std::string(bad_escape)));
  identify(
      call, *form,
      [this, call, how, touched = std::move(touched), pass = std::move(pass)](const auto& user) {
        const auto is_permitted = [this, user, touched, how] {
          return who_->accounts().is_administrator(user) || permits_all(user, touched(), how);
        };
        conclude(call, user, is_permitted, pass,
                 [this, call, how, touched, pass] { permit(call, how, touched, pass); });
      });
}

void guard::admit(const exchange_ptr& call, const access_need& need,
                  std::function<void()> pass) const {
  const auto& r = call->request();
  if (who_->is_server(r)) return pass();
  if (need.what != access_class::open) {
    if (const auto token = end_user_token_in(r); !token.empty()) {
      return admit_end_user({call, need, std::make_shared<parameters>(), std::move(pass)}, token);
    }
  }
  if (!who_->settings().enabled) return pass();
  const bool is_small = lets_strangers_send(r.path.size() + r.query.size() + r.body.size());
  if (need.what == access_class::open) {
    if (!is_small || !who_->has_administrator_token(r)) call->set_from_outsider();
    if (is_small) return pass();
    return call->respond(
        answer_of({error_code::too_large,
                   "path, query and body exceed " + std::to_string(stranger_bytes_max) +
                       " bytes, the limit for unauthenticated requests",
                   {}}));
  }
  const auto form = is_small ? whole_form(*call, need) : nullptr;
  if (is_small && !form) return call->respond(plain_text(400, std::string(bad_escape)));
  auto said = form;
  if (!r.body.empty() && is_body_data(r)) said = credentials_in(without_body(r));
  if (!said) said = credentials_in(r);
  auto needed = need;
  // A service token that could set its account's password would outlive its revocation.
  if (need.what == access_class::own_account && !service_token_in(r, said).empty()) {
    needed.what = access_class::administrator;
  }
  identify(call, *said, [this, call, needed, form, pass = std::move(pass)](const auto& user) {
    judge({call, needed, form ? form : whole_form(*call, needed), pass}, user);
  });
}

void guard::admit_end_user(const asked& a, const std::string& token) const {
  if (!a.need.admits_end_users) {
    return a.call->respond(refusal_(a.call->request(), not_for_end_users()));
  }
  who_->by_end_user_token(token, [this, a](const auto& who) {
    a.call->post([this, a, who] {
      if (!who) return a.call->respond(refusal_(a.call->request(), who.error()));
      a.call->set_end_user(*who);
      judge(a, (*who)->caller());
    });
  });
}

std::string guard::missing_for_end_user(const end_user_claims& claims, resource what,
                                        access_mode how) const {
  if (!claims.permits(what, how)) return describe_missing("The token", what, how);
  if (!is_enabled()) return {};
  const auto& issuer = claims.issuer.account.user;
  if (who_->accounts().permits(issuer, what, how)) {
    what.action = processors::auth::action_issue;
    if (who_->accounts().permits(issuer, what, access_mode::narrow)) return {};
  }
  return describe_missing("The token's issuer", what, how);
}

std::string guard::missing_permission(const std::string& user, const asked& a) const {
  if (a.need.what != access_class::permitted) return {};
  const auto& claims = a.call->end_user();
  for (const auto& each : a.need.touched(a.call->request(), a.form)) {
    // Nacos clients expect the text of Nacos.
    if (!each.is_actor && !each.is_worker && !each.is_group) break;
    if (claims) {
      if (auto text = missing_for_end_user(*claims, each, a.need.how); !text.empty()) return text;
    } else if (!who_->accounts().permits(user, each, a.need.how)) {
      return describe_missing("The user", each, a.need.how);
    }
  }
  return {};
}

bool guard::may_as_end_user(const end_user_claims& claims, const asked& a) const {
  if (!a.need.admits_end_users) return false;
  if (a.need.what != access_class::permitted) return a.need.what == access_class::signed_in;
  return std::ranges::all_of(a.need.touched(a.call->request(), a.form), [&](resource each) {
    return missing_for_end_user(claims, std::move(each), a.need.how).empty();
  });
}

bool guard::confirm(const exchange_ptr& call, const access_need& need) const {
  if (!call->end_user() && (!is_enabled() || who_->is_server(call->request()))) return true;
  if (const auto& with = call->signed_in()) {
    if (const auto why = with->why_ended(who_->accounts(), who_->now_ms()); !why.empty()) {
      call->respond(refusal_(call->request(), {403, std::string(why)}));
      return false;
    }
  }
  const auto is_permitted = [this, call, need] {
    return may(call->user(), {call, need, nullptr, {}});
  };
  if (is_permitted()) return true;
  // The caller cannot continue later, so the client must repeat a request that is permitted then.
  const auto repeat = [this, call] {
    call->respond(refusal_(call->request(), accounts_not_current()));
  };
  conclude(call, call->user(), is_permitted, repeat, repeat, [this, call, need] {
    return missing_permission(call->user(), {call, need, nullptr, {}});
  });
  return false;
}

void guard::identify(const exchange_ptr& call, const parameters& form,
                     std::function<void(const std::string& user)> known) const {
  const auto then = std::make_shared<const decltype(known)>(std::move(known));
  who_->recognise(call->request(), form, [this, call, then](const auto& who) {
    // Perhaps on a thread of the hasher, which handlers must not hold up.
    call->post([this, call, then, who] {
      if (!who) return call->respond(refusal_(call->request(), who.error()));
      call->set_signed_in(std::make_shared<const credential>(*who));
      (*then)(who->user);
    });
  });
}

void guard::judge(const asked& a, const std::string& user) const {
  if (!a.form) return a.call->respond(plain_text(400, std::string(bad_escape)));
  const auto is_permitted = [this, user, call = a.call, need = a.need, form = a.form] {
    return may(user, {call, need, form, {}});
  };
  if (!is_permitted()) {
    const auto again = [this, a] { admit(a.call, a.need, a.pass); };
    return conclude(a.call, user, is_permitted, a.pass, again,
                    [this, user, a] { return missing_permission(user, a); });
  }
  a.call->set_user(user);
  a.pass();
}

bool guard::may(const std::string& user, const asked& a) const {
  if (const auto& claims = a.call->end_user()) return may_as_end_user(*claims, a);
  const auto& accounts = who_->accounts();
  const auto what = a.need.what;
  if (what == access_class::signed_in || accounts.is_administrator(user)) return true;
  if (what == access_class::own_account) {
    return naming_parameters(a.form).find("username") == user;
  }
  if (what == access_class::administrator) return false;
  return permits_all(user, a.need.touched(a.call->request(), a.form), a.need.how);
}

bool guard::permits_all(const std::string& user, const std::vector<resource>& touched,
                        access_mode how) const {
  return std::all_of(touched.begin(), touched.end(), [&](const resource& each) {
    return who_->accounts().permits(user, each, how);
  });
}

}  // namespace troupe::http
