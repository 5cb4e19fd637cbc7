#include "http/access/access_token.hpp"

#ifdef TROUPE_JWT_CPP
#include <jwt-cpp/traits/nlohmann-json/traits.h>
#include <openssl/crypto.h>
#else
#include <jwt.h>
#endif

#include <cstdlib>
#include <memory>

#include "actors/striped_cache.hpp"
#include "codec/bounded_json.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {

namespace {

constexpr std::size_t key_bytes_min = 32;
constexpr std::size_t verified_bytes_max = 4U << 20U;
constexpr const char* user_claim = "sub";
constexpr const char* expiry_claim = "exp";
constexpr const char* revision_claim = "rev";
constexpr const char* fingerprint_claim = "acc";
constexpr const char* sign_in_claim = "sid";

struct verified_token {
  token_claims claims;
  std::uint64_t expiry_s = 0;
};

// verify_token() and sign_token(), once for each library. Both produce the same tokens, so nodes of
// either build can share a cluster.
#ifdef TROUPE_JWT_CPP

/// jwt-cpp copies a token's JSON recursively before the signature is checked.
struct token_json : jwt::traits::nlohmann_json {
  static bool parse(value_type& value, const std::string& text) {
    if (json_nests_deeper(text, json_depth_max)) return false;
    value = value_type::parse(text, nullptr, false);
    return value.is_object();
  }
};

jwt::algorithm::hmacsha algorithm_for(const std::string& key) {
  if (key.size() >= 64) return jwt::algorithm::hs512(key);
  if (key.size() >= 48) return jwt::algorithm::hs384(key);
  return jwt::algorithm::hs256(key);
}

/// Compares the signature's text, as libjwt does, and in constant time.
bool is_signed_with(const jwt::algorithm::hmacsha& algorithm, const std::string& content,
                    std::string_view signature) {
  using alphabet = jwt::alphabet::base64url;
  std::error_code failed;
  const auto correct =
      jwt::base::trim<alphabet>(jwt::base::encode<alphabet>(algorithm.sign(content, failed)));
  return !failed && signature.size() == correct.size() &&
         CRYPTO_memcmp(signature.data(), correct.data(), correct.size()) == 0;
}

/// Checks everything but the expiry.
raft::expected<verified_token, token_fault> verify_token(const std::string& token,
                                                         const std::string& key) {
  const auto content_end = token.find('.', token.find('.') + 1);
  if (content_end == std::string::npos || token.find('\0') != std::string::npos) {
    return raft::unexpected(token_fault::invalid);
  }
  const auto content = token.substr(0, content_end);
  try {
    // Without the signature, so that a malformed one is reported as a wrong one.
    const auto read = jwt::decode<token_json>(content + '.');
    const auto algorithm = algorithm_for(key);
    if (read.get_algorithm() != algorithm.name() ||
        !is_signed_with(algorithm, content, std::string_view(token).substr(content_end + 1))) {
      return raft::unexpected(token_fault::bad_signature);
    }
    const auto expiry = read.get_payload_claim(expiry_claim).as_integer();
    const auto revision = read.get_payload_claim(revision_claim).as_integer();
    if (expiry < 0 || revision < 0) return raft::unexpected(token_fault::invalid);
    token_claims claims{read.get_payload_claim(user_claim).as_string(),
                        static_cast<std::uint64_t>(revision)};
    if (read.has_payload_claim(fingerprint_claim)) {
      claims.fingerprint = read.get_payload_claim(fingerprint_claim).as_string();
    }
    if (read.has_payload_claim(sign_in_claim)) {
      const auto sign_in = read.get_payload_claim(sign_in_claim).as_integer();
      claims.sign_in = static_cast<std::uint64_t>(sign_in);
    }
    return verified_token{std::move(claims), static_cast<std::uint64_t>(expiry)};
  } catch (const std::exception&) {
    return raft::unexpected(token_fault::invalid);
  }
}

std::optional<std::string> sign_token(const token_claims& claims, std::uint64_t expiry,
                                      const std::string& key) {
  using value = token_json::value_type;
  try {
    auto token = jwt::create<token_json>();
    token.set_type("JWT");
    token.set_payload_claim(user_claim, value(claims.user));
    token.set_payload_claim(expiry_claim, value(expiry));
    token.set_payload_claim(revision_claim, value(claims.revision));
    if (!claims.fingerprint.empty()) {
      token.set_payload_claim(fingerprint_claim, value(claims.fingerprint));
    }
    if (claims.sign_in != 0) token.set_payload_claim(sign_in_claim, value(claims.sign_in));
    return token.sign(algorithm_for(key));
  } catch (const std::exception&) {
    return std::nullopt;
  }
}

#else

struct jwt_release {
  void operator()(jwt_t* t) const { jwt_free(t); }
};
using jwt_ptr = std::unique_ptr<jwt_t, jwt_release>;

jwt_alg_t algorithm_for(const std::string& key) {
  if (key.size() >= 64) return JWT_ALG_HS512;
  return key.size() >= 48 ? JWT_ALG_HS384 : JWT_ALG_HS256;
}

const unsigned char* bytes_of(const std::string& key) {
  return reinterpret_cast<const unsigned char*>(key.data());
}

/// Null when the text is no token, or not signed with the key; an empty key checks the form alone.
jwt_ptr decode(const std::string& token, const std::string& key) {
  jwt_t* raw = nullptr;
  const int failed = jwt_decode(&raw, token.c_str(), key.empty() ? nullptr : bytes_of(key),
                                static_cast<int>(key.size()));
  // A failed decode may leave a pointer behind that owns nothing.
  return jwt_ptr(failed == 0 ? raw : nullptr);
}

/// Checks everything but the expiry.
raft::expected<verified_token, token_fault> verify_token(const std::string& token,
                                                         const std::string& key) {
  if (token.find('\0') != std::string::npos || !decode(token, {})) {
    return raft::unexpected(token_fault::invalid);
  }
  const auto read = decode(token, key);
  // The algorithm is ours to choose and not the token's.
  if (!read || jwt_get_alg(read.get()) != algorithm_for(key)) {
    return raft::unexpected(token_fault::bad_signature);
  }
  const char* user = jwt_get_grant(read.get(), user_claim);
  const long expiry = jwt_get_grant_int(read.get(), expiry_claim);
  const long revision = jwt_get_grant_int(read.get(), revision_claim);
  // What a token lacks is read as -1.
  if (user == nullptr || expiry < 0 || revision < 0) return raft::unexpected(token_fault::invalid);
  const char* fingerprint = jwt_get_grant(read.get(), fingerprint_claim);
  const long sign_in = jwt_get_grant_int(read.get(), sign_in_claim);
  return verified_token{
      {user, static_cast<std::uint64_t>(revision), fingerprint == nullptr ? "" : fingerprint,
       static_cast<std::uint64_t>(sign_in < 0 ? 0 : sign_in)},
      static_cast<std::uint64_t>(expiry)};
}

std::optional<std::string> sign_token(const token_claims& claims, std::uint64_t expiry,
                                      const std::string& key) {
  jwt_t* raw = nullptr;
  int failed = jwt_new(&raw);
  const jwt_ptr token(raw);
  failed = failed != 0 ? failed : jwt_add_grant(raw, user_claim, claims.user.c_str());
  failed = failed != 0 ? failed : jwt_add_grant_int(raw, expiry_claim, static_cast<long>(expiry));
  failed = failed != 0 ? failed
                       : jwt_add_grant_int(raw, revision_claim, static_cast<long>(claims.revision));
  if (failed == 0 && !claims.fingerprint.empty()) {
    failed = jwt_add_grant(raw, fingerprint_claim, claims.fingerprint.c_str());
  }
  if (failed == 0 && claims.sign_in != 0) {
    failed = jwt_add_grant_int(raw, sign_in_claim, static_cast<long>(claims.sign_in));
  }
  failed = failed != 0
               ? failed
               : jwt_set_alg(raw, algorithm_for(key), bytes_of(key), static_cast<int>(key.size()));
  const std::unique_ptr<char, decltype(&std::free)> text(
      failed == 0 ? jwt_encode_str(raw) : nullptr, &std::free);
  return text ? std::optional<std::string>(text.get()) : std::nullopt;
}

#endif

}  // namespace

struct token_signer::verified_tokens {
  actors::striped_cache<verified_token> by_text{verified_bytes_max};
};

token_signer::token_signer(token_key key, std::chrono::seconds lifetime)
    : key_(std::move(key)), lifetime_(lifetime), verified_(std::make_shared<verified_tokens>()) {}

raft::expected<token_key, std::string> token_key::parse(std::string_view base64) {
  auto bytes = base64_decode(base64);
  if (!bytes) return raft::unexpected<std::string>("is not Base64");
  if (bytes->size() < key_bytes_min) {
    return raft::unexpected<std::string>(
        "holds " + std::to_string(bytes->size()) +
        " bytes after Base64 decoding, but at least 32 are needed; "
        "\"openssl rand -base64 64\" generates one");
  }
  return token_key(std::move(*bytes));
}

std::string_view text_of(token_fault fault) {
  switch (fault) {
    case token_fault::invalid:
      return "token invalid!";
    case token_fault::bad_signature:
      return "Invalid signature";
    case token_fault::expired:
      return "token expired!";
  }
  return "token invalid!";
}

std::optional<std::string> token_signer::sign(const token_claims& claims,
                                              std::uint64_t now_s) const {
  return sign_token(claims, now_s + static_cast<std::uint64_t>(lifetime_.count()), key_.bytes());
}

raft::expected<token_claims, token_fault> token_signer::read(const std::string& token,
                                                             std::uint64_t now_s,
                                                             std::uint64_t* expiry_s) const {
  auto known = verified_->by_text.find(token);
  if (!known) {
    auto checked = verify_token(token, key_.bytes());
    if (!checked) return raft::unexpected(checked.error());
    known = std::make_shared<const verified_token>(std::move(*checked));
    verified_->by_text.put(token, known, known->claims.user.capacity());
  }
  if (known->expiry_s <= now_s) return raft::unexpected(token_fault::expired);
  if (expiry_s != nullptr) *expiry_s = known->expiry_s;
  return known->claims;
}

}  // namespace troupe::http
