#include "http/access/authenticator.hpp"

#include <openssl/crypto.h>
#include <openssl/rand.h>

#include <utility>

#include "actors/system_clock.hpp"
#include "http/access/access_rules.hpp"
#include "http/access/service_token.hpp"
#include "http/access/split_token.hpp"
#include "http/dialect/nacos_texts.hpp"
#include "processors/configuration/account_messages.hpp"

namespace troupe::http {

namespace {

/// Compared with when the user is unknown, so that the time tells nobody which users there are.
const std::string nobodys_hash = "$2b$10$TcPDXGy606SiBSf7LHDIBuo0nqxsl1fP7q/m7MuG2T2m4iIvxMQSe";

raft::unexpected<denial> deny(std::string text) {
  return raft::unexpected(denial{403, std::move(text)});
}

raft::unexpected<denial> deny_by_accounts(std::string text) {
  return raft::unexpected(denial{403, std::move(text), true});
}

template <class Sender>
bool needs_confirmation(const raft::expected<Sender, denial>& who) {
  return !who && who.error().status == 403 && who.error().depends_on_accounts;
}

raft::unexpected<denial> later(std::string text) {
  return raft::unexpected(denial{503, std::move(text)});
}

constexpr std::string_view too_many_wrong =
    "too many wrong passwords from this address or for this user; wait a minute, or use a token";

std::string unknown_user() {
  return "user not found!";
}

/// What follows `scheme` in the value of Authorization; empty for another scheme.
std::string_view after_scheme(std::string_view scheme, std::string_view authorization) {
  const bool fits = equal_ignoring_case(authorization.substr(0, scheme.size()), scheme);
  return fits ? trimmed(authorization.substr(scheme.size())) : std::string_view();
}

/// nacos/behaviour#authentication: every place where clients put it.
std::string token_in(const request& r, const parameters& form) {
  for (const auto authorization : {r.header("Authorization"), form.find("Authorization")}) {
    const auto token = after_scheme("Bearer ", authorization.value_or(""));
    if (!token.empty()) return std::string(token);
  }
  const auto header = trimmed(r.header("accessToken").value_or(""));
  if (!header.empty()) return join_token(header, r.header("Cookie").value_or(""));
  return std::string(trimmed(form.find("accessToken").value_or("")));
}

/// Its parameters `username` and `password` describe the new account, not the sender.
bool creates_user(const request& r) {
  const auto path = nacos_path_of(r);
  return r.method == "POST" && (path == "/auth/users" || path == "/auth/user");
}

/// User and password: as parameters or headers, or else as HTTP Basic, which may be a proxy's own.
std::pair<std::string, std::string> password_in(const request& r, const parameters& form) {
  const auto sent = [&](std::string_view name) {
    const auto parameter = creates_user(r) ? std::nullopt : form.find(name);
    return std::string(parameter.value_or(r.header(name).value_or("")));
  };
  std::pair named{sent("username"), sent("password")};
  if (!named.first.empty() && !named.second.empty()) return named;
  const auto encoded = after_scheme("Basic ", r.header("Authorization").value_or(""));
  const auto pair = base64_decode(encoded).value_or("");
  const auto colon = pair.find(':');
  if (colon == std::string::npos) return {};
  return {pair.substr(0, colon), pair.substr(colon + 1)};
}

form_ptr credentials_in_head(request r) {
  r.body = {};
  return credentials_in(r);
}

/// The time, followed by random bits that tell the sign-ins of one millisecond apart.
std::optional<std::uint64_t> new_sign_in_id(std::uint64_t now_ms) {
  constexpr unsigned random_bits = 20;
  std::uint32_t bits = 0;
  if (RAND_bytes(reinterpret_cast<unsigned char*>(&bits), sizeof bits) != 1) return std::nullopt;
  return (now_ms << random_bits) | (bits >> (32U - random_bits));
}

}  // namespace

form_ptr credentials_in(const request& r) {
  return pick_from_form(r, {"accessToken", "Authorization", "username", "password"},
                        stranger_bytes_max);
}

std::string service_token_in(const request& r, const form_ptr& form) {
  for (const std::string_view name : {"Authorization", "accessToken"}) {
    for (const auto sent : {r.header(name), form ? form->find(name) : std::nullopt}) {
      const auto text = sent.value_or("");
      const auto token = name == "accessToken" ? trimmed(text) : after_scheme("Bearer ", text);
      if (is_service_token(token)) return hash_of_secret(token);
    }
  }
  return {};
}

std::string end_user_token_in(const request& r) {
  const auto may_have = [](std::optional<std::string_view> text) {
    return text && text->find(end_user_token_prefix) != std::string_view::npos;
  };
  if (!may_have(r.header("Authorization")) && !may_have(r.header("accessToken")) &&
      !may_have(r.query)) {
    return {};
  }
  const auto form = credentials_in_head(r);
  auto token = token_in(r, form ? *form : parameters());
  return token.starts_with(end_user_token_prefix) ? token : std::string();
}

denial not_for_end_users() {
  return {403, "the token of an end user can only call, watch and list actors over HTTP"};
}

denial accounts_not_current() {
  return {503,
          std::string(cannot_check_mark) +
              " check the credentials yet, because it is joining, catching up or "
              "without a leader; try again, or use another node",
          true};
}

bool is_body_data(const request& r) {
  if (r.path.starts_with("/kv/") || r.path.starts_with("/actors/")) return true;
  const auto start = r.body.substr(0, stranger_bytes_max).find_first_not_of(" \t\r\n");
  if (start != std::string_view::npos && (r.body[start] == '{' || r.body[start] == '[')) {
    return true;
  }
  // A Nacos client behind a proxy that requires Basic has its own credentials in the form.
  if (r.path.starts_with("/nacos/")) return false;
  return r.header("Authorization") || r.header("accessToken") || r.header("password") ||
         r.query.find("accessToken=") != std::string_view::npos ||
         r.query.find("password=") != std::string_view::npos;
}

authenticator::authenticator(auth_settings settings, std::shared_ptr<const account_table> accounts,
                             std::function<std::uint64_t()> now_ms,
                             password_hasher::settings hashing)
    : settings_(std::move(settings)),
      end_users_(settings_.enabled ? settings_.key : std::nullopt),
      accounts_(std::move(accounts)),
      now_ms_(now_ms ? std::move(now_ms) : system_now_ms),
      hasher_(hashing) {
  if (settings_.enabled && settings_.key) {
    signer_.emplace(*settings_.key, settings_.token_lifetime);
  }
}

void authenticator::recognise(const request& r, const parameters& form, const completion& done) {
  const auto token = token_in(r, form);
  if (!token.empty()) return by_token(token, done);
  const auto [user, password] = password_in(r, form);
  if (user.empty() || password.empty()) return done(deny(unknown_user()));
  by_password(user, password, done, r.remote);
}

void authenticator::when_current(account_barrier::continuation then) const {
  barrier_ ? barrier_->await(std::move(then)) : then(true);
}

void authenticator::by_token(const std::string& token, const completion& done) const {
  auto who = by_token(token);
  if (!needs_confirmation(who)) return done(std::move(who));
  when_current([this, token, done](bool is_current) {
    done(is_current ? by_token(token) : raft::unexpected(accounts_not_current()));
  });
}

authenticator::user_or_denial authenticator::by_token(const std::string& token) const {
  if (!signer_ || token.size() > stranger_bytes_max) {
    return deny(std::string(text_of(token_fault::invalid)));
  }
  if (token.starts_with(end_user_token_prefix)) return raft::unexpected(not_for_end_users());
  if (is_service_token(token)) {
    if (!accounts_->is_loaded()) return raft::unexpected(accounts_not_current());
    auto hash = hash_of_secret(token);
    if (auto owner = accounts_->owner_of_token(hash)) {
      return credential{.user = *std::move(owner), .service_token = std::move(hash)};
    }
    return deny_by_accounts("the service token is unknown, was revoked, or has ended in a restore");
  }
  std::uint64_t expiry_s = 0;
  const auto claims = signer_->read(token, now_s(), &expiry_s);
  if (!claims) return deny(std::string(text_of(claims.error())));
  if (!accounts_->is_loaded()) return raft::unexpected(accounts_not_current());
  if (accounts_->has_signed_out(claims->user, claims->sign_in)) {
    return deny(std::string(text_of(token_fault::expired)));
  }
  const auto account = accounts_->find(claims->user);
  if (!account) return deny_by_accounts(unknown_user());
  if (claims->revision != account->revision ||
      (!claims->fingerprint.empty() && claims->fingerprint != account->fingerprint)) {
    return deny_by_accounts(std::string(text_of(token_fault::expired)));
  }
  return credential{claims->user, claims->revision, expiry_s, {}, claims->sign_in};
}

void authenticator::by_end_user_token(const std::string& token,
                                      const std::function<void(end_user_or_denial)>& done) const {
  auto who = check_end_user_token(token);
  if (!needs_confirmation(who)) return done(std::move(who));
  when_current([this, token, done](bool is_current) {
    done(is_current ? check_end_user_token(token) : raft::unexpected(accounts_not_current()));
  });
}

authenticator::end_user_or_denial authenticator::check_end_user_token(
    const std::string& token) const {
  if ((settings_.enabled && !signer_) || token.size() > stranger_bytes_max) {
    return deny(std::string(text_of(token_fault::invalid)));
  }
  const auto claims = end_users_.read(token, now_ms_());
  if (!claims) return deny(std::string(text_of(claims.error())));
  if (!settings_.enabled) return *claims;
  if (!accounts_->is_loaded()) return raft::unexpected(accounts_not_current());
  const auto& [issuer, service_token] = (*claims)->issuer;
  const auto account = accounts_->find(issuer.user);
  const bool lasts = service_token.empty()
                         ? account && account->revision == issuer.revision &&
                               account->fingerprint == issuer.fingerprint
                         : accounts_->owner_of_token(service_token) == issuer.user;
  if (!lasts) return deny_by_accounts("the credentials that issued this token have ended");
  if (const auto caller = (*claims)->caller(); accounts_->find(caller)) {
    return deny_by_accounts("an account has the name " + caller + "; delete it");
  }
  return *claims;
}

std::optional<token_issuer> authenticator::issuer_of(const request& r,
                                                     const std::string& user) const {
  const auto account = accounts_->find(user);
  if (!account) return std::nullopt;
  const auto form = credentials_in_head(r);
  const auto token = token_in(r, form ? *form : parameters());
  if (is_service_token(token)) return token_issuer{{user}, hash_of_secret(token)};
  return token_issuer{{user, account->revision, account->fingerprint}};
}

void authenticator::by_password(const std::string& user, const std::string& password,
                                completion done, std::string_view address) {
  auto confirm = [this, user, password, done = std::move(done),
                  address = std::string(address)](user_or_denial who) {
    if (!needs_confirmation(who)) return done(std::move(who));
    // If the account has not changed, the second check finds its result in `refused_`.
    when_current([this, user, password, done, address](bool is_current) {
      if (is_current) return check_password(user, password, done, address);
      done(raft::unexpected(accounts_not_current()));
    });
  };
  check_password(user, password, std::move(confirm), address);
}

void authenticator::check_password(const std::string& user, const std::string& password,
                                   completion done, std::string_view address) {
  if (!accounts_->is_loaded()) return done(raft::unexpected(accounts_not_current()));
  // Nobody has such a name or password: no account can be made with them.
  if (user.size() > processors::auth::user_bytes_max || password.size() > password_bytes_max) {
    return done(deny(unknown_user()));
  }
  const auto account = accounts_->find(user);
  const auto revision = account ? account->revision : 0;
  const asked what{user, password, account ? account->hash : nobodys_hash, revision};
  const auto& hash = std::get<2>(what);
  const auto now = verified_passwords::clock::now();
  if (account && verified_.contains(user, password, hash, now)) {
    return done(credential{user, revision});
  }
  // One that a client repeats with each request costs no more than a right one.
  if (refused_.contains(user, password, hash, now)) return done(deny_by_accounts(unknown_user()));
  {
    const std::lock_guard lock(guard_);
    const auto same = checked_now_.find(what);
    if (same != checked_now_.end()) return same->second.push_back(std::move(done));
    if (attempts_.begin(user, address, now)) {
      checked_now_[what].push_back(std::move(done));
      done = nullptr;
    }
  }
  if (done) return done(raft::unexpected(denial{429, std::string(too_many_wrong)}));
  compare(what, account.has_value(), std::string(address));
}

void authenticator::compare(const asked& what, bool is_known, const std::string& address) {
  const auto& [user, password, hash, unused_revision] = what;
  const bool taken = hasher_.compare(
      password, hash, [] { return false; },
      [this, what, is_known, address](bool equal) {
        const auto& [who, said, compared, revision] = what;
        const auto now = verified_passwords::clock::now();
        const bool is_right = is_known && equal;
        (is_right ? verified_ : refused_).insert(who, said, compared, now);
        if (is_right) attempts_.succeeded(who, address, now);
        // The password may have changed while it was compared.
        const credential checked{who, revision};
        const bool lasts = is_right && !checked.is_revoked(*accounts_);
        answer(what, lasts ? user_or_denial(checked) : deny_by_accounts(unknown_user()));
      });
  if (!taken) {
    answer(what,
           later(std::string(password_queue_mark) + " to be checked; try again, or use a token"));
  }
}

void authenticator::answer(const asked& what, const user_or_denial& who) {
  std::vector<completion> waiting;
  {
    const std::lock_guard lock(guard_);
    const auto found = checked_now_.find(what);
    if (found == checked_now_.end()) return;  // stopped meanwhile
    waiting.swap(found->second);
    checked_now_.erase(found);
  }
  for (const auto& done : waiting) done(who);
}

void authenticator::stop() {
  if (barrier_) barrier_->stop();
  hasher_.stop();
  std::map<asked, std::vector<completion>> dropped;
  const std::lock_guard lock(guard_);
  dropped.swap(checked_now_);
}

bool authenticator::has_administrator_token(const request& r) const {
  const auto form = credentials_in_head(r);
  const auto token = token_in(r, form ? *form : parameters());
  if (token.empty()) return false;
  const auto sender = by_token(token);
  return sender && accounts_->is_administrator(sender->user);
}

bool authenticator::is_server(const request& r) const {
  if (!settings_.enabled || settings_.identity_key.empty()) return false;
  const auto value = r.header(settings_.identity_key).value_or("");
  const auto& expected = settings_.identity_value;
  return !expected.empty() && value.size() == expected.size() &&
         CRYPTO_memcmp(value.data(), expected.data(), expected.size()) == 0;
}

std::optional<std::string> authenticator::token_for(const credential& checked,
                                                    bool can_sign_out) const {
  const auto account = accounts_->find(checked.user);
  if (!signer_ || !account || account->revision != checked.revision) return std::nullopt;
  const auto sign_in = can_sign_out ? new_sign_in_id(now_ms_()) : std::optional(std::uint64_t{0});
  if (!sign_in) return std::nullopt;
  return signer_->sign({checked.user, account->revision, account->fingerprint, *sign_in}, now_s());
}

}  // namespace troupe::http
