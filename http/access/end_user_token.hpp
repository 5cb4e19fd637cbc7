// end_user_token: what an app's backend gives to one of its users: a subject and permissions in one
// app, signed and stored nowhere (docs/reference/http.md#tokens-for-end-users). Independent of
// requests, and of whether the issuer still has those permissions.
//
//   token = "troupe-user." base64url(claims) "." base64url(HMAC-SHA-256(key, all before this "."))
//
// The claims are JSON:
//   app, sub, can   the app or the exact name of its tenant's group, the subject, the permissions
//   exp             the end, in milliseconds since 1970
//   iss             the issuer
//   via             the SHA-256 of its service token
//   rev, acc        otherwise, as in the issuer's own tokens. So the token ends when the password
//                   changes, the user is deleted, or a restore changes the account.
//
// Idempotency keys and lanes belong to the caller, whichever account has issued its token, so they
// survive a renewal. If an account from an earlier release has a caller's name, that subject gets
// 403. A tenant's token does not reach a later group of the same name. A node with --auth rejects
// unsigned tokens.
#pragma once

#include <cstdint>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "http/access/access_token.hpp"
#include "http/access/account_table.hpp"

namespace troupe::http {

/// Starts the caller of an end user, and the name of no new account.
inline constexpr std::string_view end_user_prefix = "user:";
inline constexpr std::string_view end_user_token_prefix = "troupe-user.";

/// Has no wildcards, because an app makes keys from its users' text.
struct end_user_permission {
  std::string type;
  std::vector<std::string> keys;
  std::optional<std::string> prefix;  ///< instead of keys
  std::vector<std::string> actions;
};

/// The error names the member that is wrong.
raft::expected<std::vector<end_user_permission>, std::string> read_end_user_permissions(
    const nlohmann::json& list);

/// The credential whose end also ends the token. Empty without authentication.
struct token_issuer {
  token_claims account{};       ///< with a service token, only the user
  std::string service_token{};  ///< its hash
};

struct end_user_claims {
  std::string app{};
  std::string subject{};
  std::uint64_t expires_ms = 0;
  token_issuer issuer{};
  std::vector<end_user_permission> permissions{};

  [[nodiscard]] std::string caller() const { return std::string(end_user_prefix) + subject; }
  [[nodiscard]] bool permits(const resource& what, access_mode how) const;
};

/// Thread-safe.
class end_user_signer {
 public:
  using claims_ptr = std::shared_ptr<const end_user_claims>;

  /// Without a key, it neither signs nor checks a signature.
  explicit end_user_signer(std::optional<token_key> key);

  /// All texts are UTF-8.
  [[nodiscard]] std::string sign(const end_user_claims& claims) const;
  [[nodiscard]] raft::expected<claims_ptr, token_fault> read(const std::string& token,
                                                             std::uint64_t now_ms) const;

 private:
  struct verified_tokens;

  [[nodiscard]] std::string signature_of(std::string_view text) const;
  [[nodiscard]] raft::expected<claims_ptr, token_fault> verify(std::string_view token) const;

  std::optional<token_key> key_;
  /// Limit: 16 MiB, least recently used first.
  std::shared_ptr<verified_tokens> verified_;
};

}  // namespace troupe::http
