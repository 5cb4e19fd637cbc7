#include "nacos/config/config_requests.hpp"

#include <algorithm>
#include <string>

#include "http/dialect/naming_text.hpp"
#include "nacos/config/config_tenant.hpp"
#include "nacos/operations/name_rules.hpp"

namespace troupe::http {

namespace {

namespace cfg = processors::config;

constexpr std::string_view types[] = {"properties", "xml",  "json", "text",
                                      "html",       "yaml", "toml", "unset"};

bool is_blank(std::string_view text) {
  return trimmed(text).empty();
}

/// Records the first invalid field of a publication. nacos/behaviour#configurations.
class detail_check {
 public:
  void length(std::string_view name, std::optional<std::string_view> value,
              std::size_t characters_max) {
    if (!value || wrong_) return;
    const auto facts = examine(*value);
    if (!facts.valid) {
      wrong_ = "invalid " + std::string(name) + ", it is not UTF-8";
    } else if (facts.characters > characters_max) {
      wrong_ = "too long " + std::string(name) + ", over " + std::to_string(characters_max);
    }
  }
  void tags(const std::optional<std::vector<std::string_view>>& tags) {
    if (!tags) return;
    if (!wrong_ && tags->size() > cfg::tags_max) {
      wrong_ = "too much config_tags, over " + std::to_string(cfg::tags_max);
    }
    for (const auto tag : *tags) length("tag", tag, 64);
  }
  /// The value becomes a response header, where a line break would start another header.
  void header(std::string_view name, std::string_view value) {
    const auto is_control = [](char c) { return static_cast<unsigned char>(c) < ' ' || c == 127; };
    if (!wrong_ && std::any_of(value.begin(), value.end(), is_control)) {
      wrong_ = "invalid " + std::string(name) + ", it has control characters";
    }
  }
  void content(std::string_view text) {
    if (wrong_) return;
    if (text.size() > cfg::content_bytes_max) {
      wrong_ = "invalid content, over " + std::to_string(cfg::content_bytes_max);
    } else if (!examine(text).valid) {
      wrong_ = "invalid content, it is not UTF-8";
    }
  }
  [[nodiscard]] const std::optional<std::string>& wrong() const { return wrong_; }

 private:
  std::optional<std::string> wrong_;
};

tenant_form form_of(std::string_view tenant) {
  if (tenant.empty()) return tenant_form::absent;
  if (tenant == "public") return tenant_form::text_public;
  return tenant == "null" ? tenant_form::text_null : tenant_form::own;
}

bool is_name(std::string_view text, std::size_t max) {
  return !text.empty() && text.size() <= max && is_group_text(text);
}

}  // namespace

std::vector<std::string_view> split_list(std::string_view list) {
  std::vector<std::string_view> out;
  while (!list.empty()) {
    const auto element = list.substr(0, list.find(','));
    list.remove_prefix(std::min(list.size(), element.size() + 1));
    if (!is_blank(element)) out.push_back(trimmed(element));
  }
  return out;
}

refusal config_missing(std::string_view parameter) {
  return absent(parameter, "Parameter '" + std::string(parameter) + "' is missing");
}

std::optional<refusal> check_limits(const config_name& name, bool has_patterns) {
  const auto check = [has_patterns](std::string_view parameter, std::string_view sent,
                                    std::size_t characters_max) {
    std::string plain(sent);
    if (has_patterns) std::erase(plain, '*');
    return is_blank(plain) ? std::nullopt
                           : check_name(parameter, plain, characters_max, name_rule::group);
  };
  if (auto bad = check_name("namespaceId/tenant", name.tenant, 64, name_rule::word)) return bad;
  if (auto bad = check("dataId", name.data_id.value_or(""), 256)) return bad;
  return check(name.group_parameter, name.group.value_or(""), 128);
}

checked<cfg::item_key> validate_key(const config_name& name) {
  const auto blank = [](std::string_view parameter, std::string_view value) {
    return raft::unexpected(
        absent(parameter, "invalid " + std::string(parameter) + " : " + std::string(value)));
  };
  if (!name.data_id) return raft::unexpected(config_missing("dataId"));
  if (!name.group) return raft::unexpected(config_missing(name.group_parameter));
  if (is_blank(*name.data_id)) return blank("dataId", *name.data_id);
  if (is_blank(*name.group)) return blank(name.group_parameter, *name.group);
  return cfg::item_key{name.tenant, *name.group, *name.data_id};
}

checked<cfg::publish> validate_publication(const publish_request& r) {
  const auto key = validate_key(r.name);
  if (!key) return raft::unexpected(key.error());
  if (!r.content) return raft::unexpected(config_missing("content"));
  if (is_blank(*r.content)) {
    return raft::unexpected(absent("content", "content is blank : " + std::string(*r.content)));
  }

  cfg::publish c;
  c.key = *key;
  c.content = *r.content;
  const auto* const known =
      std::find_if(std::begin(types), std::end(types),
                   [&r](std::string_view t) { return equal_ignoring_case(t, trimmed(r.type)); });
  if (!is_blank(r.type)) c.type = known == std::end(types) ? cfg::type_default : *known;
  c.encrypted_key = r.encrypted_key;
  c.app_name = r.app_name;
  c.description = r.description;
  c.use = r.use;
  c.effect = r.effect;
  c.schema = r.schema;
  if (r.tags) c.tags = split_list(*r.tags);
  if (!is_blank(r.expected_md5)) c.expected_md5 = r.expected_md5;

  detail_check check;
  check.content(c.content);
  check.tags(c.tags);
  check.length("desc", c.description, 128);
  check.length("use", c.use, 32);
  check.length("effect", c.effect, 32);
  check.length("type", r.type, 32);
  check.length("schema", c.schema, 32'768);
  check.length("appName", c.app_name, 128);
  check.length(r.user_parameter, r.user, 128);
  check.length("encryptedDataKey", c.encrypted_key, 1'024);
  check.header("encryptedDataKey", c.encrypted_key);
  check.length("casMd5", c.expected_md5, cfg::md5_bytes);
  check.length("client address", r.client_address, 128);
  if (check.wrong()) return raft::unexpected(invalid(*check.wrong()));
  return c;
}

checked<cfg::audience> validate_audience(const publish_request& r) {
  const auto addresses = trimmed(r.beta_addresses);
  const auto tag = trimmed(r.tag);
  const cfg::audience to = !addresses.empty() ? cfg::audience{cfg::audience_kind::beta, addresses}
                           : !tag.empty()     ? cfg::audience{cfg::audience_kind::tag, tag}
                                              : cfg::audience{};
  detail_check check;
  check.length("betaIps", addresses, cfg::audience_bytes_max / 4);
  check.length("tag", tag, 128);
  check.header("tag", tag);
  check.header("betaIps", addresses);
  if (check.wrong()) return raft::unexpected(invalid(*check.wrong()));
  return to;
}

std::optional<refusal> add_belief(std::vector<config_belief>& to, const cfg::item_key& sent,
                                  std::string_view md5) {
  if (!is_name(sent.data_id, cfg::data_id_bytes_max) ||
      !is_name(sent.config_group, cfg::config_group_bytes_max) ||
      (!sent.tenant.empty() && !is_name(sent.tenant, cfg::tenant_bytes_max))) {
    return invalid(std::string(invalid_listen_text));
  }
  if (to.size() == config_listeners::keys_max) {
    return invalid("Listening-Configs has more than " + std::to_string(config_listeners::keys_max) +
                   " configurations");
  }
  to.push_back({config_key({canonical_tenant(sent.tenant), sent.config_group, sent.data_id}),
                form_of(sent.tenant), md5});
  return std::nullopt;
}

}  // namespace troupe::http
