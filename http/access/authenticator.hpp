// authenticator: finds out who asks, by what a request carries: a token, a user's name and
// password, or the header by which servers know each other. Knows nothing of what somebody may do,
// of routes and of answers. nacos/behaviour#authentication.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "http/access/access_token.hpp"
#include "http/access/account_barrier.hpp"
#include "http/access/account_table.hpp"
#include "http/access/credential.hpp"
#include "http/access/end_user_token.hpp"
#include "http/access/host_rule.hpp"
#include "http/access/password_attempts.hpp"
#include "http/access/password_hasher.hpp"
#include "http/access/verified_passwords.hpp"
#include "http/wire/exchange.hpp"
#include "http/wire/text_forms.hpp"
#include "raft/expected.hpp"

namespace troupe::http {

/// No longer body or token is parsed for a sender that is not known yet: see SECURITY.md.
constexpr std::size_t stranger_bytes_max = 4U << 10U;

/// What recognise() needs of a request's parameters, without parsing its body; null as read_form().
/// Clients of Nacos 1 put their token anywhere in the form, also after a configuration's content.
form_ptr credentials_in(const request& r);

/// Whether the body is data, which is never searched for credentials. The content type does not
/// tell, because curl labels every body as a form.
bool is_body_data(const request& r);

/// The hash of the request's service token; empty if it has none. `form` may be null.
std::string service_token_in(const request& r, const form_ptr& form);

/// Empty unless the token in the request's headers or query is an end user's.
std::string end_user_token_in(const request& r);

struct auth_settings {
  bool enabled = false;
  std::chrono::seconds token_lifetime{18'000};
  /// Set when enabled.
  std::optional<token_key> key;
  /// Header by which the servers of a cluster know each other; not empty when enabled.
  std::string identity_key;
  std::string identity_value;
  host_rule hosts{};
};

/// Why nobody was recognised: 403 for the client's fault, 429 for too many wrong passwords, 503 for
/// what another server, or a little later this one, would not say.
struct denial {
  unsigned status = 403;
  std::string text;
  /// Newer accounts than this node's might give another result.
  bool depends_on_accounts = false;
};

/// The 503 of a node that cannot tell whether its accounts are current.
denial accounts_not_current();
/// The 403 for an end user's token anywhere else than at actors.
denial not_for_end_users();

/// Any thread.
class authenticator {
 public:
  using user_or_denial = raft::expected<credential, denial>;
  /// Called once: at once, or on another thread.
  using completion = std::function<void(user_or_denial)>;
  using end_user_or_denial = raft::expected<end_user_signer::claims_ptr, denial>;

  /// `now_ms`: since the epoch, for the lifetime of tokens; the system clock when empty.
  authenticator(auth_settings settings, std::shared_ptr<const account_table> accounts,
                std::function<std::uint64_t()> now_ms,
                password_hasher::settings hashing = password_hasher::settings{});
  /// From now on, a denial that depends on the accounts is final only after this barrier. Call it
  /// before the first request.
  void confirm_with(std::shared_ptr<account_barrier> barrier) { barrier_ = std::move(barrier); }
  /// Null if the accounts always count as current.
  [[nodiscard]] const std::shared_ptr<account_barrier>& barrier() const { return barrier_; }
  void when_current(account_barrier::continuation then) const;
  /// Ends the hasher's threads: what waits for a password is dropped. Before the I/O threads end.
  void stop();

  [[nodiscard]] const auth_settings& settings() const { return settings_; }
  [[nodiscard]] const account_table& accounts() const { return *accounts_; }
  [[nodiscard]] password_hasher& hasher() { return hasher_; }
  [[nodiscard]] const end_user_signer& end_users() const { return end_users_; }
  [[nodiscard]] std::uint64_t now_ms() const { return now_ms_(); }

  /// The only function that accepts such a token, also while authentication is off.
  void by_end_user_token(const std::string& token,
                         const std::function<void(end_user_or_denial)>& done) const;
  /// For a request that was recognised as `user`. Nullopt if there is no such account.
  [[nodiscard]] std::optional<token_issuer> issuer_of(const request& r,
                                                      const std::string& user) const;

  /// By whatever the request carries; `form` holds what its query and, if it has one, its form say.
  void recognise(const request& r, const parameters& form, const completion& done);
  /// `address`: where it comes from, without port. Who asks the same while it is checked gets the
  /// same answer.
  void by_password(const std::string& user, const std::string& password, completion done,
                   std::string_view address = {});
  void by_token(const std::string& token, const completion& done) const;
  /// By the accounts that this node has now.
  [[nodiscard]] user_or_denial by_token(const std::string& token) const;
  [[nodiscard]] bool is_server(const request& r) const;
  /// In its headers or query, and by the accounts that this node has now.
  [[nodiscard]] bool has_administrator_token(const request& r) const;

  /// Nothing when the password has changed since it was checked, or authentication is off. Only a
  /// token that `can_sign_out` has an ID, so no sign-out ends the tokens of programs.
  [[nodiscard]] std::optional<std::string> token_for(const credential& checked,
                                                     bool can_sign_out) const;

 private:
  /// A user, a password, the hash that it is compared with, and the account's revision.
  using asked = std::tuple<std::string, std::string, std::string, std::uint64_t>;

  [[nodiscard]] std::uint64_t now_s() const { return now_ms_() / 1'000; }
  [[nodiscard]] end_user_or_denial check_end_user_token(const std::string& token) const;
  void check_password(const std::string& user, const std::string& password, completion done,
                      std::string_view address);
  void compare(const asked& what, bool is_known, const std::string& address);
  void answer(const asked& what, const user_or_denial& who);

  auth_settings settings_;
  std::optional<token_signer> signer_;
  end_user_signer end_users_;
  std::shared_ptr<const account_table> accounts_;
  std::shared_ptr<account_barrier> barrier_;
  std::function<std::uint64_t()> now_ms_;
  verified_passwords verified_;
  verified_passwords refused_;  ///< likewise, those that were found wrong
  password_attempts attempts_;
  std::mutex guard_;
  std::map<asked, std::vector<completion>> checked_now_;  ///< one for each connection at most
  password_hasher hasher_;                                ///< ends first: its work uses the rest
};

}  // namespace troupe::http
