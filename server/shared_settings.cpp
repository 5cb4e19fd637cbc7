#include "server/shared_settings.hpp"

#include <fmt/core.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <cctype>

namespace troupe::apps {
namespace {

/// Too short to serve as a signature. A token's signed text never starts with this prefix.
std::string fingerprint(const std::string& key, const std::string& secret) {
  constexpr std::size_t shown_bytes = 8;
  const auto text = "troupe setting: " + secret;
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data(), nullptr);
  std::string shown;
  for (std::size_t i = 0; i < shown_bytes; ++i) shown += fmt::format("{:02x}", digest.at(i));
  return shown;
}

std::string tls_mode_of(const actors::tls_settings& tls) {
  constexpr std::array names{"accept", "dial", "nodes", "all"};
  return tls.certificate.empty() ? "off" : names.at(static_cast<std::size_t>(tls.mode));
}

std::string lower_case(std::string header) {
  std::ranges::transform(header, header.begin(),
                         [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  return header;
}

}  // namespace

http::shared_settings shared_settings_of(const trouped_options& options,
                                         const std::string& token_key_bytes) {
  const auto toggle = [](bool is_on) { return is_on ? "true" : "false"; };
  http::shared_settings shared;
  shared.values = {
      {"cluster", options.cluster},
      {"level-max", std::to_string(static_cast<unsigned>(options.level_max))},
      {"election-timeout-ms", std::to_string(options.election_timeout_ms)},
      {"heartbeat-ms", std::to_string(options.heartbeat_ms)},
      {"lease-reads", toggle(options.lease_reads)},
      {"development", toggle(options.development)},
      {"tls-mode", tls_mode_of(options.tls)},
      {"auth", toggle(options.auth)},
  };
  if (!options.auth) return shared;
  shared.values["auth-clients"] = toggle(options.auth_clients);
  shared.values["auth-token-seconds"] = std::to_string(options.auth_token_seconds);
  shared.values["auth-identity-key"] = lower_case(options.auth_identity_key);
  shared.fingerprints = {
      {"auth-token-key", fingerprint(token_key_bytes, "")},
      {"auth-identity-value", fingerprint(token_key_bytes, options.auth_identity_value)},
  };
  return shared;
}

}  // namespace troupe::apps
