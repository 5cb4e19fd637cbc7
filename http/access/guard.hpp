// guard: stands before every handler: lets a request pass, or answers why not. The one place that
// decides about access. Knows nothing of what handlers do. nacos/behaviour#answers,
// #authentication.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "http/access/access_rules.hpp"
#include "http/access/authenticator.hpp"
#include "http/wire/router.hpp"

namespace troupe::http {

class guard {
 public:
  /// How a refusal is said to whoever sent the request.
  using wording = std::function<response(const request&, const denial&)>;

  /// Must outlive every exchange that it was asked about. `now_ms` dates refusals.
  guard(std::shared_ptr<authenticator> who, std::function<std::uint64_t()> now_ms);
  guard(std::shared_ptr<authenticator> who, wording refusal)
      : who_(std::move(who)), refusal_(std::move(refusal)) {}

  /// Calls `pass` at once or later on the connection's strand; or answers with a refusal.
  void admit(const exchange_ptr& call, const access_need& need, std::function<void()> pass) const;
  /// The same for a request whose resources the caller knows.
  void permit(const exchange_ptr& call, access_mode how,
              std::function<std::vector<resource>()> touched, std::function<void()> pass) const;
  /// For a request that was admitted earlier, once its real need is known or after a wait. That
  /// must not depend on the form. Responds with a refusal and returns false if the user lacks it,
  /// or if the user's credential has ended.
  [[nodiscard]] bool confirm(const exchange_ptr& call, const access_need& need) const;
  /// For a route that states its own requirement. Also rejects writes from foreign pages.
  [[nodiscard]] gate gate_for(access_class what) const;
  /// The response to a request that a foreign web page has sent, directly or by DNS rebinding.
  [[nodiscard]] std::optional<response> reject_foreign_page(const request& r) const;
  [[nodiscard]] bool is_enabled() const { return who_->settings().enabled; }
  /// False if admit() lets it pass in any case. An end user is checked even without authentication.
  [[nodiscard]] bool checks(const request& r) const {
    return is_enabled() || !end_user_token_in(r).empty();
  }
  [[nodiscard]] const authenticator& who() const { return *who_; }

  /// Whether so many bytes may be parsed before their sender is known.
  [[nodiscard]] bool lets_strangers_send(std::size_t bytes) const {
    return bytes <= stranger_bytes_max || !who_->settings().enabled;
  }
  /// Finds out who asks, not what they may do: calls `known` on the connection's strand, or answers
  /// with a refusal. For when authentication is on.
  void identify(const exchange_ptr& call, const parameters& form,
                std::function<void(const std::string& user)> known) const;

 private:
  struct asked;
  void admit_end_user(const asked& a, const std::string& token) const;
  /// Empty if both the token and its issuer permit this. Otherwise the permission that is missing.
  [[nodiscard]] std::string missing_for_end_user(const end_user_claims& claims, resource what,
                                                 access_mode how) const;
  /// The first permission on an actor or for a worker that the sender is missing, or else empty.
  [[nodiscard]] std::string missing_permission(const std::string& user, const asked& a) const;
  [[nodiscard]] bool may_as_end_user(const end_user_claims& claims, const asked& a) const;
  void judge(const asked& a, const std::string& user) const;
  [[nodiscard]] bool may(const std::string& user, const asked& a) const;
  [[nodiscard]] bool permits_all(const std::string& user, const std::vector<resource>& touched,
                                 access_mode how) const;
  /// Calls `pass` if `is_permitted`. If that holds only once the accounts are current, it calls
  /// `again`, because the sender's credentials may have ended in the same update.
  template <class Condition>
  void conclude(const exchange_ptr& call, const std::string& user, const Condition& is_permitted,
                const std::function<void()>& pass, const std::function<void()>& again,
                const std::function<std::string()>& explain = {}) const;

  std::shared_ptr<authenticator> who_;
  wording refusal_;
};

}  // namespace troupe::http
