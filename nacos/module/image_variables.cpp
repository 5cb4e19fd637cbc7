#include "nacos/module/image_variables.hpp"

#include <algorithm>
#include <cctype>
#include <map>
#include <string_view>

#include "server/options_table.hpp"

namespace troupe::apps {
namespace {

struct image_variable {
  std::string_view name;    ///< a final '*' matches any rest
  const char* setting;      ///< null: there is no equivalent
  const char* reason = "";  ///< why there is none
};

constexpr const char* no_database = "Troupe stores its data in --data-dir, not in a database";

/// The image's own names, and the names under which Spring reads Nacos's properties. The first
/// match counts.
constexpr image_variable image_variables[] = {
    {"NACOS_AUTH_ENABLE", "auth"},
    {"NACOS_AUTH_ENABLED", "auth"},
    {"NACOS_AUTH_ADMIN_ENABLE", "auth"},
    {"NACOS_AUTH_CONSOLE_ENABLE", "auth"},
    {"NACOS_CORE_AUTH_ENABLED", "auth"},
    {"NACOS_CORE_AUTH_ADMIN_ENABLED", "auth"},
    {"NACOS_CORE_AUTH_CONSOLE_ENABLED", "auth"},
    {"NACOS_AUTH_TOKEN", "auth-token-key"},
    {"NACOS_CORE_AUTH_PLUGIN_NACOS_TOKEN_SECRET_KEY", "auth-token-key"},
    {"NACOS_AUTH_TOKEN_EXPIRE_SECONDS", "auth-token-seconds"},
    {"NACOS_AUTH_IDENTITY_KEY", "auth-identity-key"},
    {"NACOS_CORE_AUTH_SERVER_IDENTITY_KEY", "auth-identity-key"},
    {"NACOS_AUTH_IDENTITY_VALUE", "auth-identity-value"},
    {"NACOS_CORE_AUTH_SERVER_IDENTITY_VALUE", "auth-identity-value"},
    {"NACOS_AUTH_SYSTEM_TYPE", nullptr, "Troupe has only its own accounts, not LDAP or OIDC"},
    {"NACOS_SERVERS", "members"},
    {"NACOS_REPLICAS", "members"},
    {"MEMBER_LIST", "members"},
    {"MODE", "members"},
    {"NACOS_APPLICATION_PORT", "http"},
    {"NACOS_SERVER_PORT", "http"},
    {"NACOS_CONSOLE_PORT", "http"},
    {"NACOS_SERVER_IP", "http-advertise"},
    {"PREFER_HOST_MODE", "http-advertise"},
    {"SERVER_SERVLET_CONTEXTPATH", "context-path"},
    {"SERVER_SERVLET_CONTEXT_PATH", "context-path"},
    {"NACOS_SERVER_CONTEXTPATH", "context-path"},
    {"NACOS_CONSOLE_CONTEXTPATH", "context-path"},
    {"NACOS_CONFIG_RETENTION_DAYS", "config-history-days"},
    {"SPRING_DATASOURCE_PLATFORM", nullptr, no_database},
    {"SPRING_SQL_INIT_PLATFORM", nullptr, no_database},
    {"EMBEDDED_STORAGE", nullptr, no_database},
    {"MYSQL_SERVICE_*", nullptr, no_database},
    {"MYSQL_DATABASE_NUM", nullptr, no_database},
    {"DB_POOL_CONNECTION_TIMEOUT", nullptr, no_database},
    {"JVM_XM*", nullptr, "Troupe does not run on a JVM"},
    {"JVM_MS", nullptr, "Troupe does not run on a JVM"},
    {"JVM_MMS", nullptr, "Troupe does not run on a JVM"},
    {"FUNCTION_MODE", nullptr, "Troupe always serves both configurations and naming"},
    {"TOMCAT_ACCESSLOG_ENABLED", nullptr, "Troupe writes no access log"},
    {"NACOS_*", nullptr, "Troupe has no equivalent setting"},
};

using variable_values = std::map<std::string, std::string_view, std::less<>>;

/// "nacos.core.auth.enabled" → "NACOS_CORE_AUTH_ENABLED"
std::string capitalized(std::string_view text) {
  std::string out;
  for (const unsigned char c : text) {
    out.push_back(c == '.' || c == '-' ? '_' : static_cast<char>(std::toupper(c)));
  }
  return out;
}

/// Without the quotes and line ending that an environment file may leave.
std::string word_in(std::string_view value) {
  auto word = capitalized(value);
  std::erase_if(word, [](unsigned char c) { return std::isalnum(c) == 0; });
  return word;
}

/// For a service named nacos, Kubernetes sets NACOS_PORT=tcp://…, NACOS_PORT_8848_TCP,
/// NACOS_SERVICE_HOST and NACOS_SERVICE_PORT in every pod.
bool is_service_link(std::string_view name, const variable_values& all) {
  return std::ranges::any_of(
      std::initializer_list<std::string_view>{"_SERVICE_HOST", "_SERVICE_PORT", "_PORT"},
      [&](std::string_view part) {
        const auto at = name.find(part);
        if (at == std::string_view::npos) return false;
        const auto port = all.find(std::string(name.substr(0, at)) + "_PORT");
        return port != all.end() && port->second.find("://") != std::string_view::npos;
      });
}

const image_variable* find_image_variable(std::string_view name, const std::string& word) {
  // troupectl reads the first; other programs use the second too.
  if (name == "NACOS_PASSWORD" || (name == "MODE" && word != "CLUSTER" && word != "STANDALONE")) {
    return nullptr;
  }
  for (const auto& known : image_variables) {
    const auto prefix = known.name.substr(0, known.name.find('*'));
    if (prefix == known.name ? name == prefix : name.starts_with(prefix)) return &known;
  }
  return nullptr;
}

/// Whether a variable with `part` in its name is a switch that is on.
bool turns_on(const char* part, std::string_view name, const std::string& word) {
  const auto is_on = parse_switch(word);
  return capitalized(name).find(part) != std::string::npos && is_on && *is_on;
}

/// A secret, or the switch unless it is off: it may be empty or misspelled by mistake.
bool implies_auth(std::string_view setting, const std::string& word) {
  if (setting == "auth-token-key" || setting.starts_with("auth-identity-")) return true;
  const auto is_on = parse_switch(word);
  return setting == "auth" && (!is_on || *is_on);
}

}  // namespace

std::vector<ignored_variable> ignored_nacos_variables(const char* const* environment) {
  variable_values all;
  for (; environment != nullptr && *environment != nullptr; ++environment) {
    const std::string_view entry = *environment;
    const auto equals = entry.find('=');
    if (equals != std::string_view::npos) {
      all.emplace(entry.substr(0, equals), entry.substr(equals + 1));
    }
  }
  std::vector<ignored_variable> found;
  for (const auto& [name, value] : all) {
    const auto word = word_in(value);
    const auto* const known = find_image_variable(capitalized(name), word);
    if (known == nullptr || is_service_link(name, all)) continue;
    auto text = name + " is a Nacos variable and has no effect; ";
    const std::string setting = known->setting == nullptr ? "" : known->setting;
    if (value.empty() && setting != "auth") continue;
    text += setting.empty() ? std::string(known->reason)
                            : "the equivalent is --" + setting + " (" + variable_of(setting) + ")";
    found.push_back({std::move(text), implies_auth(setting, word) || turns_on("_AUTH", name, word),
                     turns_on("_TLS", name, word) || turns_on("_SSL", name, word)});
  }
  return found;
}

}  // namespace troupe::apps
