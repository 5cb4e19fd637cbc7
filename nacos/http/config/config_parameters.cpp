#include "nacos/http/config/config_parameters.hpp"

#include <algorithm>

#include "http/dialect/request_guarantees.hpp"
#include "nacos/config/config_tenant.hpp"

namespace troupe::http {

namespace cfg = processors::config;

config_read<config_parameters> config_parameters::of(form_ptr form, config_dialect d) {
  if (form) return config_parameters(std::move(form), d);
  return raft::unexpected(config_invalid(d, std::string(bad_escape)));
}

std::optional<std::string_view> config_parameters::given(std::string_view name) const {
  const auto found = find(name);
  return found && !trimmed(*found).empty() ? found : std::nullopt;
}

std::optional<std::string_view> config_parameters::find_any(
    std::initializer_list<std::string_view> names) const {
  for (const auto name : names) {
    if (const auto found = find(name)) return found;
  }
  return std::nullopt;
}

std::string_view config_parameters::author() const {
  for (const auto* name : {"src_user", "srcUser", "username"}) {
    if (const auto found = given(name)) return *found;
  }
  return {};
}

config_read<std::string_view> config_parameters::require(std::string_view name) const {
  const auto found = find(name);
  if (found) return *found;
  return raft::unexpected(config_refusal(dialect_, config_missing(name)));
}

std::string_view config_parameters::tenant() const {
  const bool is_v1 = dialect_ == config_dialect::v1;
  auto sent = given(tenant_parameter(dialect_));
  if (!sent && is_v1 && is_on("import")) sent = given("namespace");
  if (!sent) sent = given(is_v1 ? "namespaceId" : "tenant");
  return canonical_tenant(trimmed(sent.value_or("")));
}

config_name config_parameters::name() const {
  const auto* const group = group_parameter(dialect_);
  return {tenant(), find(group), find("dataId"), group};
}

std::optional<response> check_config_parameters(const config_parameters& p, bool has_patterns) {
  if (auto wrong = p.wrong_boolean()) return config_invalid(p.dialect(), *wrong);
  // A plain text in all versions of the API. nacos/behaviour#parameter-checks.
  const auto bad = check_limits(p.name(), has_patterns);
  return bad ? std::optional(refusal_text(*bad)) : std::nullopt;
}

config_read<cfg::item_key> read_config_key(const config_parameters& p) {
  const auto key = validate_key(p.name());
  if (!key) return raft::unexpected(config_refusal(p.dialect(), key.error()));
  return *key;
}

cfg::config_reader reader_of(const request& r) {
  return {r.client_address(), trimmed(r.header("Vipserver-Tag").value_or(""))};
}

publish_request read_publication(const request& r, const config_parameters& p) {
  publish_request out;
  out.name = p.name();
  out.content = p.find("content");
  out.type = p.text("type");
  out.app_name = p.find("appName");
  out.encrypted_key = p.text("encryptedDataKey");
  out.description = p.find("desc");
  out.use = p.find("use");
  out.effect = p.find("effect");
  out.schema = p.find("schema");
  out.tags = p.find_any({"config_tags", "configTags"});
  const auto existing_md5 = r.header(if_match_header);
  out.expected_md5 = existing_md5.value_or(r.header("casMd5").value_or(p.text("casMd5")));
  out.must_exist = existing_md5.has_value();
  out.beta_addresses = r.header("betaIps").value_or("");
  out.tag = p.text("tag");
  out.user_parameter = user_parameter(p.dialect());
  out.user = p.author();
  out.client_address = r.client_address();
  out.storage = p.form();
  return out;
}

config_read<cfg::page_wanted> read_config_page(const config_parameters& p, std::uint64_t size_max) {
  cfg::page_wanted page;
  for (const auto& [name, value] :
       {std::pair("pageNo", &page.number), std::pair("pageSize", &page.size)}) {
    const auto text = p.given(name);
    if (!text) continue;
    const auto number =
        parse_number(trimmed(*text), value == &page.number ? 0 : 1, cfg::page_number_max);
    if (!number) {
      return raft::unexpected(config_invalid(
          p.dialect(),
          std::string(name) + " : " + std::string(*text) + " is not a positive number"));
    }
    *value = *number;
  }
  page.number = std::max<std::uint64_t>(page.number, 1);
  page.size = std::min(page.size, size_max);
  return page;
}

config_read<cfg::search> read_config_search(const config_parameters& p) {
  const bool is_v3 = p.dialect() == config_dialect::v3;
  const auto* const group = group_parameter(p.dialect());
  if (!is_v3) {
    for (const auto* name : {"dataId", group, "pageNo", "pageSize"}) {
      if (const auto found = p.require(name); !found) return raft::unexpected(found.error());
    }
  }
  const auto page = read_config_page(p, cfg::page_size_max);
  if (!page) return raft::unexpected(page.error());
  cfg::search q;
  q.tenant = p.tenant();
  q.data_id = trimmed(p.text("dataId"));
  q.config_group = trimmed(p.text(group));
  q.blur = !p.is("search", "accurate");
  q.app_name = p.text("appName");
  q.content = p.find_any({"config_detail", "configDetail"}).value_or("");
  q.tags = split_list(p.find_any({"config_tags", "configTags"}).value_or(""));
  q.types = split_list(p.find_any({"types", "type"}).value_or(""));
  q.page = *page;
  return q;
}

config_read<std::uint64_t> read_config_number(const config_parameters& p, std::string_view name) {
  const auto text = p.require(name);
  if (!text) return raft::unexpected(text.error());
  const auto number = parse_number(trimmed(*text), 0, INT64_MAX);
  if (number) return *number;
  return raft::unexpected(config_invalid(
      p.dialect(), std::string(name) + " : " + std::string(*text) + " is not a number"));
}

config_read<std::vector<std::uint64_t>> read_config_ids(const config_parameters& p) {
  const auto list = p.require("ids");
  if (!list) return raft::unexpected(list.error());
  std::vector<std::uint64_t> out;
  for (const auto element : split_list(*list)) {
    const auto id = parse_number(element, 1, INT64_MAX);
    if (!id) {
      return raft::unexpected(
          config_invalid(p.dialect(), "ids : " + std::string(element) + " is not a valid ID"));
    }
    out.push_back(*id);
  }
  if (out.size() <= cfg::ids_max) return out;
  return raft::unexpected(
      config_invalid(p.dialect(), "ids : more than " + std::to_string(cfg::ids_max) + " at once"));
}

config_read<std::optional<consistency>> read_consistency(const request& r,
                                                         const config_parameters& p) {
  const auto wanted =
      p.given("consistency").value_or(trimmed(r.header(consistency_header).value_or("")));
  if (wanted.empty()) return std::optional<consistency>();
  if (wanted == "local") return std::optional(consistency::local);
  if (wanted == "linearizable") return std::optional(consistency::linearizable);
  return raft::unexpected(config_invalid(
      p.dialect(), "consistency : " + std::string(wanted) + " is neither linearizable nor local"));
}

}  // namespace troupe::http
