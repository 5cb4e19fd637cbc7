#include "http/access/credential.hpp"

#include "http/access/access_token.hpp"

namespace troupe::http {

bool credential::is_revoked(const account_table& accounts) const {
  if (!service_token.empty()) return accounts.owner_of_token(service_token) != user;
  // In this order, because a new password deletes the sign-outs.
  if (accounts.has_signed_out(user, sign_in)) return true;
  const auto account = accounts.find(user);
  return !account || account->revision != revision;
}

std::string_view credential::why_ended(const account_table& accounts, std::uint64_t now_ms) const {
  if (expiry_s != 0 && expiry_s <= now_ms / 1'000) return text_of(token_fault::expired);
  if (accounts.has_signed_out(user, sign_in)) return text_of(token_fault::expired);
  if (!is_revoked(accounts)) return {};
  return service_token.empty()
             ? "the user's password has changed, or the user was deleted; sign in again"
             : "the service token was revoked, or has ended in a restore";
}

}  // namespace troupe::http
