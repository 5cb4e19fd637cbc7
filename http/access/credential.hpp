// credential: what a user has signed in with, as it was when it was checked. Whatever outlasts that
// check, such as a connection, a subscription or a waiting request, keeps it to find out whether it
// has ended. Independent of requests and of permissions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "http/access/account_table.hpp"

namespace troupe::http {

struct credential {
  std::string user;
  std::uint64_t revision = 0;   ///< of the password; unused with a service token
  std::uint64_t expiry_s = 0;   ///< of a token from a sign-in, since the epoch; 0: none
  std::string service_token{};  ///< its hash
  std::uint64_t sign_in = 0;    ///< see token_claims

  /// Whether the service token is revoked or, without one, the user has signed out, is deleted or
  /// has another password. Revisions only rise, so that is final.
  [[nodiscard]] bool is_revoked(const account_table& accounts) const;
  /// Empty unless it is revoked or has expired.
  [[nodiscard]] std::string_view why_ended(const account_table& accounts,
                                           std::uint64_t now_ms) const;
};

}  // namespace troupe::http
