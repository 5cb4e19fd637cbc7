#include "apps/ctl/import/accounts.hpp"

namespace troupe::apps::importing {

inventory read_namespaces(const server& from) {
  inventory out;
  const auto listed = from.get("/v1/console/namespaces", {});
  for (const auto& row : listed.at("data")) {
    const auto id = text_at(row, "namespace");
    if (id.empty() || id == default_namespace) continue;
    out.items[{kind::name_space, {id}}].compared = {
        {"namespaceName", CLI::detail::trim_copy(text_at(row, "namespaceShowName"))},
        {"namespaceDesc", CLI::detail::trim_copy(text_at(row, "namespaceDesc"))}};
  }
  return out;
}

inventory read_accounts(const server& from) {
  const auto rows_of = [&from](const std::string& list) {
    return from.all_pages("/v1/auth/" + list, {{"search", "accurate"}}, {});
  };
  inventory out;
  fields hashes;
  for (const auto& row : rows_of("users")) {
    const auto user = text_at(row, "username");
    hashes[user] = text_at(row, "password");
    out.items[{kind::user, {user}}].compared["hash"] = hashes[user];
  }
  for (const auto& row : rows_of("roles")) {
    const auto user = text_at(row, "username");
    const item role{kind::role, {text_at(row, "role"), user}};
    if (hashes.contains(user)) {
      out.items[role].other["hash"] = hashes[user];
    } else {
      out.notes[role] = "was skipped: Nacos has no such user";
    }
  }
  for (const auto& row : rows_of("permissions")) {
    out.items[{kind::permission,
               {text_at(row, "role"), text_at(row, "resource"), text_at(row, "action")}}] = {};
  }
  return out;
}

void withhold_placeholder_passwords(inventory& nacos, const inventory& troupe) {
  // Well-formed, but no known password has this digest.
  const auto locked = "$2a$10$" + std::string(53, '.');
  std::vector<item> administrators;
  for (auto& [which, r] : nacos.items) {
    if (which.what != kind::user) continue;
    auto& hash = r.compared.at("hash");
    const bool is_ldap = which.name[0].starts_with("LDAP_");
    if (!is_ldap && hash.starts_with("$2")) continue;
    const auto found = troupe.items.find(which);
    const auto current = found == troupe.items.end() ? hash : found->second.compared.at("hash");
    r.other["placeholder"] = hash;
    hash = current == hash ? locked : current;
    if (hash == locked) {
      nacos.notes[which] = std::string(is_ldap ? "is an LDAP user, and Troupe has no LDAP"
                                               : "has no password hash that Nacos shows") +
                           "; the user cannot sign in until you set a password in Troupe";
    }
    administrators.push_back({kind::role, {administrator_role, which.name[0]}});
  }
  for (const auto& role : administrators) {
    if (troupe.items.contains(role) || nacos.items.erase(role) == 0) continue;
    nacos.notes[role] = "was skipped: Troupe's administrator needs a password";
  }
}

void write_namespace(const server& troupe, const difference& d, const record& r) {
  parameters all(r.compared.begin(), r.compared.end());
  all.emplace_back("namespaceId", d.which.name[0]);
  const char* method = d.found == comparison_result::extra     ? "DELETE"
                       : d.found == comparison_result::missing ? "POST"
                                                               : "PUT";
  troupe.write(method, "/nacos/v2/console/namespace", all);
}

void write_account(const server& troupe, const difference& d, const record& r) {
  constexpr const char* user_route = "/admin/v1/import/user";
  const auto& [what, name] = d.which;
  const bool removes = d.found == comparison_result::extra;
  const char* method = removes ? "DELETE" : "POST";
  if (what == kind::user) {
    troupe.write(method, removes ? "/nacos/v1/auth/users" : user_route,
                 {{"username", name[0]}, {"hash", r.compared.at("hash")}});
  } else if (what == kind::role) {
    troupe.write(method, name[0] == administrator_role ? user_route : "/nacos/v1/auth/roles",
                 {{"role", name[0]}, {"username", name[1]}, {"hash", r.other.at("hash")}});
  } else {
    troupe.write(method, "/nacos/v1/auth/permissions",
                 {{"role", name[0]}, {"resource", name[1]}, {"action", name[2]}});
  }
}

}  // namespace troupe::apps::importing
