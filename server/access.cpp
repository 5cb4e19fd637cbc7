#include "server/access.hpp"

#include <unistd.h>

#include <array>
#include <climits>

#include "actors/logging.hpp"
#include "codec/address.hpp"

namespace troupe::apps {
namespace {

/// Only a node that relies on loopback for its protection needs the rule. With TLS for all clients,
/// a browser checks the name against the certificate.
http::host_rule host_rule_from(const trouped_options& options) {
  const bool requires_tls =
      !options.tls.certificate.empty() && options.tls.mode == actors::tls_mode::all;
  if (options.auth || requires_tls || !codec::is_loopback(options.http)) return {};
  const auto port = codec::split_address(options.http).value().port;
  http::host_rule rule{static_cast<std::uint16_t>(std::stoul(port)), options.http_hosts};
  rule.names.push_back(codec::split_address(options.http_advertise).value().host);
  for (const auto& member : options.members) {
    rule.names.push_back(codec::split_address(member.address).value().host);
  }
  std::array<char, HOST_NAME_MAX + 1> machine{};
  if (gethostname(machine.data(), machine.size()) == 0) rule.names.emplace_back(machine.data());
  return rule;
}

}  // namespace

raft::expected<trouped_access, std::string> access_from(const trouped_options& options) {
  http::auth_settings settings;
  settings.enabled = options.auth;
  settings.token_lifetime = std::chrono::seconds(options.auth_token_seconds);
  settings.identity_key = options.auth_identity_key;
  settings.identity_value = options.auth_identity_value;
  settings.hosts = host_rule_from(options);
  if (options.auth) {
    const auto key = http::token_key::parse(options.auth_token_key);
    if (!key) return raft::unexpected("--auth-token-key " + key.error());
    settings.key = *key;
  }
  trouped_access access;
  access.services = {access.accounts,
                     std::make_shared<http::authenticator>(settings, access.accounts, nullptr)};
  access.services.who->confirm_with(std::make_shared<http::account_barrier>());
  return access;
}

void warn_about_access(const trouped_options& options) {
  if (options.auth || codec::is_loopback(options.http)) return;
  actors::log_warning(
      "authentication is off and HTTP listens beyond loopback: any client that reaches {} can read "
      "and change all data; set --auth, or restrict access to the port",
      options.http);
}

}  // namespace troupe::apps
