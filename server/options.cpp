#include "server/options.hpp"

#include <algorithm>
#include <map>
#include <optional>

#include "actors/tls/exposure.hpp"
#include "codec/address.hpp"
#include "codec/same_address.hpp"
#include "server/options_sources.hpp"
#include "server/options_table.hpp"

namespace troupe::apps {
namespace {

using givens = std::map<std::string, given, std::less<>>;

/// `--name is "text": reason`, without the text where it is a secret.
early_exit refuse(const given& value, const std::string& reason, bool is_secret = false) {
  const auto text = is_secret ? std::string() : " is \"" + value.text + '"';
  return bad_setting(value.where + text + ": " + reason);
}

/// A variable that was to set it and is misspelt is the likely reason.
early_exit refuse_missing(const setting& s, const given_settings& all) {
  auto reason = "--" + std::string(s.name) + " is not set: " + s.help;
  for (const auto& variable : all.warnings) {
    if (variable.ends_with(" " + variable_of(s.name) + "?")) reason += "; " + variable;
  }
  return bad_setting(reason);
}

std::optional<early_exit> assign_all(const program& p, trouped_options& options,
                                     const given_settings& all) {
  for (const auto& s : p.settings) {
    const auto at = all.found.find(s.name);
    const bool is_set = at != all.found.end();
    if (!is_set && s.fallback == nullptr) return refuse_missing(s, all);
    if (!is_set && *s.fallback == '\0') continue;
    const auto value = is_set ? at->second : given{s.fallback, "default"};
    const auto assigned = s.assign(s, options, value.text);
    if (!assigned.has_value()) return refuse(value, assigned.error(), s.more.is_secret);
  }
  return std::nullopt;
}

/// A setting as it is named in a complaint, even where it has its default.
given named(const givens& found, const std::string& name, const std::string& value) {
  const auto at = found.find(name);
  return at == found.end() ? given{value, "--" + name} : at->second;
}

const member_address* find_member(const trouped_options& options) {
  for (const auto& member : options.members) {
    if (member.id == options.node_id) return &member;
  }
  return nullptr;
}

/// A wildcard says nothing of where a node is; the address that its peers know does.
std::string reached_at(const std::string& http, const member_address& own) {
  if (!is_wildcard(http)) return http;
  return codec::join_address(codec::split_address(own.address)->host,
                             codec::split_address(http)->port);
}

/// The setting that a port needs before it may listen at `address`; empty: none.
std::string setting_needed(const trouped_options& options, std::string_view door,
                           const std::string& address) {
  const bool authenticates = door == "listen" ? options.auth_clients : options.auth;
  switch (actors::missing_protection_at(address, options.tls, authenticates)) {
    case actors::missing_protection::none:
      break;
    case actors::missing_protection::tls:
      return "TLS";
    case actors::missing_protection::tls_for_clients:
      return "--tls-mode all";
    case actors::missing_protection::authentication:
      return options.auth ? "--auth-clients" : "--auth";
  }
  return {};
}

std::optional<early_exit> check_public_tls(const actors::tls_settings& tls, const givens& found) {
  const auto first = found.lower_bound("tls-public-");
  if (first == found.end() || !first->first.starts_with("tls-public-")) return std::nullopt;
  if (!tls.certificate.empty() && !tls.key.empty()) return std::nullopt;
  return bad_setting(std::string("--tls-public-") +
                     (tls.certificate.empty() ? "certificate" : "key") + " is not set, and " +
                     first->second.where + " needs it");
}

std::optional<early_exit> check_tls(const actors::tls_settings& tls, const given_settings& all) {
  const auto first = all.found.lower_bound("tls-");
  if (first == all.found.end() || !first->first.starts_with("tls-")) {
    if (all.tls_request.empty()) return std::nullopt;
    return bad_setting(
        "--tls-certificate is not set, but TLS is requested; set it, or --tls-mode off to run "
        "without TLS: " +
        all.tls_request);
  }
  const std::pair<std::string, const std::string&> files[] = {
      {"--tls-certificate", tls.certificate},
      {"--tls-key", tls.key},
      {"--tls-authority", tls.authority}};
  for (const auto& [flag, path] : files) {
    if (!path.empty()) continue;
    return bad_setting(flag + " is not set, and " + first->second.where +
                       " needs it; \"troupectl certificates\" creates the files");
  }
  return std::nullopt;
}

std::optional<early_exit> check_exposure(const program& p, const trouped_options& options,
                                         const givens& found) {
  std::vector<std::pair<const char*, std::string>> doors{{"listen", options.listen},
                                                         {"http", options.http}};
  for (const auto& s : p.settings) {
    const auto at = found.find(s.name);
    if (!s.more.listens || at == found.end()) continue;
    doors.emplace_back(s.name, parse_address(at->second.text).value());
  }
  for (const auto& [name, address] : doors) {
    if (address.empty() || codec::is_loopback(address)) continue;
    if (options.development) {
      return refuse(named(found, name, address),
                    "with --development, a node listens on loopback only");
    }
    if (options.insecure_listen) continue;
    const auto missing = setting_needed(options, name, address);
    if (missing.empty()) continue;
    return refuse(named(found, name, address),
                  "without " + missing +
                      " a node listens on loopback only; use 127.0.0.1 or [::1], or add "
                      "--insecure-listen where the network itself is trusted");
  }
  return std::nullopt;
}

/// A node without --auth would ignore the secrets and such variables, and serve everyone.
std::optional<early_exit> check_no_auth_requested(const given_settings& all) {
  auto request = all.auth_request;
  for (const auto* name :
       {"auth-token-key", "auth-identity-key", "auth-identity-value", "auth-identity-previous"}) {
    const auto at = all.found.find(name);
    if (request.empty() && at != all.found.end()) request = at->second.where + " is set";
  }
  if (request.empty()) return std::nullopt;
  return bad_setting(
      "--auth is not set, but authentication is requested; set --auth (TROUPE_AUTH=true), or "
      "--auth=false to run without it: " +
      request);
}

std::optional<early_exit> check_auth(const program& p, const trouped_options& options,
                                     const given_settings& all) {
  if (!options.auth && options.auth_clients) {
    return bad_setting("--auth-clients requires --auth");
  }
  if (!all.found.contains("auth")) return check_no_auth_requested(all);
  if (!options.auth) return std::nullopt;
  const std::map<std::string, const std::string&> needed{
      {"auth-token-key", options.auth_token_key},
      {"auth-identity-key", options.auth_identity_key},
      {"auth-identity-value", options.auth_identity_value}};
  for (const auto& s : p.settings) {
    const auto at = needed.find(s.name);
    if (at == needed.end() || !at->second.empty()) continue;
    return bad_setting("--" + at->first + " is not set, and --auth needs it: " + s.help +
                       "; keep secrets in the environment (" + variable_of(at->first) +
                       ") or in the file");
  }
  return std::nullopt;
}

/// Exact duplicates are errors. These only warn, since such a node may be running in a cluster.
void warn_of_shared_addresses(trouped_options& options) {
  const auto& all = options.members;
  for (auto one = all.begin(); one != all.end(); ++one) {
    const auto other = std::find_if(all.begin(), one, [&one](const auto& earlier) {
      return codec::is_same_address(earlier.address, one->address);
    });
    if (other == one) continue;
    options.warnings.push_back("--members: " + other->address + " of node " + to_string(other->id) +
                               " and " + one->address + " of node " + to_string(one->id) +
                               " are the same address; give each member its own");
  }
}

/// Checks the TLS settings, and adds the hosts that the certificates must name.
std::optional<early_exit> complete_tls(trouped_options& options, const member_address& own,
                                       const given_settings& all) {
  if (options.is_tls_turned_off) {
    options.tls = {};
    options.public_tls = {};
    return std::nullopt;
  }
  if (auto failed = check_tls(options.tls, all)) return failed;
  options.tls.host = codec::split_address(own.address)->host;
  if (auto failed = check_public_tls(options.public_tls, all.found)) return failed;
  options.public_tls.mode = options.tls.mode;
  const auto http_host = codec::split_address(options.http_advertise)->host;
  if (!options.public_tls.certificate.empty()) {
    options.public_tls.http_host = http_host;
  } else if (all.found.contains("http-advertise") || !codec::is_loopback(options.http_advertise)) {
    // HTTP that was left on loopback is of no use to other machines, whatever the certificate says.
    options.tls.http_host = http_host;
  }
  return std::nullopt;
}

/// What no setting can tell alone.
std::optional<early_exit> check_together(const program& p, trouped_options& options,
                                         const given_settings& all) {
  const auto& found = all.found;
  const auto* own = find_member(options);
  if (own == nullptr) {
    return refuse(
        named(found, "members", ""),
        "must include this node, " + to_string(options.node_id) + "; add it or correct --node-id");
  }
  warn_of_shared_addresses(options);
  if (options.listen.empty()) options.listen = own->address;
  if (options.http_advertise.empty()) options.http_advertise = reached_at(options.http, *own);
  if (options.listen == options.http) {
    return refuse(named(found, "http", options.http),
                  "is also the peer address; give HTTP its own port");
  }
  if (options.heartbeat_ms * 2 >= options.election_timeout_ms) {
    return refuse(named(found, "heartbeat-ms", std::to_string(options.heartbeat_ms)),
                  "must be less than half of --election-timeout-ms, which is " +
                      std::to_string(options.election_timeout_ms));
  }
  options.is_auth_turned_off = !options.auth && found.contains("auth");
  if (!found.contains("auth-clients")) options.auth_clients = options.auth;
  if (auto failed = check_auth(p, options, all)) return failed;
  if (auto failed = complete_tls(options, *own, all)) return failed;
  return check_exposure(p, options, found);
}

}  // namespace

raft::expected<trouped_options, early_exit> parse(int argc, const char* const* argv,
                                                  const program& p) {
  const auto exit_with = [&p](early_exit why) {
    if (why.exit_code != 0) why.text.insert(0, p.name + ": ");
    return raft::unexpected<early_exit>(std::move(why));
  };
  const auto all = read_given_settings(p, argc, argv);
  if (!all) return exit_with(all.error());
  trouped_options options;
  options.warnings = all->warnings;
  auto failed = assign_all(p, options, *all);
  if (!failed) failed = check_together(p, options, *all);
  if (failed) return exit_with(*failed);
  return options;
}

}  // namespace troupe::apps
