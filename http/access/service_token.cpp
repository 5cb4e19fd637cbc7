#include "http/access/service_token.hpp"

#include <openssl/evp.h>
#include <openssl/rand.h>

#include <array>
#include <boost/algorithm/hex.hpp>
#include <iterator>

#include "codec/invariant.hpp"

namespace troupe::http {

namespace {

constexpr std::string_view service_token_prefix = "troupe_";

using bits_256 = std::array<unsigned char, 32>;

std::string with_digits_of(std::string text, const bits_256& bits) {
  boost::algorithm::hex_lower(bits, std::back_inserter(text));
  return text;
}

}  // namespace

std::optional<std::string> make_service_token() {
  bits_256 bits{};
  if (RAND_bytes(bits.data(), static_cast<int>(bits.size())) != 1) return std::nullopt;
  return with_digits_of(std::string(service_token_prefix), bits);
}

bool is_service_token(std::string_view token) {
  return token.starts_with(service_token_prefix);
}

std::string hash_of_secret(std::string_view secret) {
  static const EVP_MD* const sha256 = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  bits_256 hash{};
  if (EVP_Digest(secret.data(), secret.size(), hash.data(), nullptr, sha256, nullptr) != 1) {
    codec::broken_invariant("OpenSSL cannot compute SHA-256");
  }
  return with_digits_of({}, hash);
}

}  // namespace troupe::http
