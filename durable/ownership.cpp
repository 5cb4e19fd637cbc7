#include "durable/ownership.hpp"

#include "codec/feature.hpp"
#include "codec/group_name.hpp"
#include "durable/app_definition.hpp"
#include "durable/encoding/value_reader.hpp"

namespace troupe::durable {
namespace {

// Clients depend on these two.
constexpr std::string_view wrong_shard_start = "the actor belongs to shard ";
constexpr std::string_view separator_label = ", because its type has the shard separator '";
/// No number, so that a client that expects a shard count ignores it.
constexpr std::string_view tenant_layout_start = "tenants\n";

raft::unexpected<error> no_tenant_named(std::string why) {
  return raft::unexpected(error{error_code::invalid_argument, std::move(why), {}});
}

/// These rules let the tenant of a key or of a permission be found without the schema.
std::string problem_of_separator(const std::string& type, const std::string& separator) {
  if (separator.empty()) {
    return "type " + type +
           " has no shard separator, which shard_per_tenant() needs; add "
           "TROUPE_SHARD_SEPARATOR(\"/\") to it";
  }
  const auto first = separator.substr(0, 1);
  if (first != "*" && first != "@" && !tenant_named_by(first, "/")) return {};
  return "the shard separator of " + type + " starts with '" + first +
         "'; with shard_per_tenant(), it may not start with a letter, a digit or one of . _ - * @";
}

std::string problem_of_start(const schema_start& start, std::string_view separator) {
  const auto what = "the start '" + start.name + "' of " + start.type;
  if (!start.key.starts_with(separator)) {
    const auto tenant = tenant_named_by(start.key, separator);
    return tenant ? "" : what + ": " + tenant.error().message;
  }
  constexpr auto bytes_max = key_bytes_max - codec::group_key_bytes_max;
  if (start.key.size() <= bytes_max) return {};
  return what + " is for every tenant, so its key may have at most " + std::to_string(bytes_max) +
         " bytes";
}

}  // namespace

std::string_view separator_of(const schema& described, std::string_view type) {
  const auto found = described.actors.find(type);
  return found == described.actors.end() ? std::string_view() : found->second.shard_separator;
}

std::string_view tenant_of(const schema& described, const actor_address& actor) {
  const auto separator = separator_of(described, actor.type);
  return std::string_view(actor.key).substr(0, actor.key.find(separator));
}

std::uint32_t shard_of(const schema& described, const actor_address& actor,
                       std::uint32_t shard_count) {
  if (shard_count == 1) return 0;
  return shard_of(actor.type, actor.key, shard_count, separator_of(described, actor.type));
}

error check_owner(const schema& described, const actor_address& actor, const shard_place& place) {
  const auto owner = shard_of(described, actor, place.count);
  if (owner == place.index) return {};
  auto why = std::string(wrong_shard_start) + std::to_string(owner) + " of " +
             std::to_string(place.count) + ", not to shard " + std::to_string(place.index);
  if (const auto separator = separator_of(described, actor.type); !separator.empty()) {
    why.append(separator_label).append(separator).append("'; upgrade the client");
  }
  return {error_code::invalid_argument, std::move(why), {}};
}

std::optional<std::string> separator_named_by(const error& why) {
  std::string_view text = why.message;
  if (why.code != error_code::invalid_argument || !text.starts_with(wrong_shard_start)) {
    return std::nullopt;
  }
  const auto label = text.find(separator_label);
  if (label == std::string_view::npos) return std::string();
  text.remove_prefix(label + separator_label.size());
  return std::string(text.substr(0, text.rfind('\'')));
}

error check_separators_at(const schema& described, codec::group_level level) {
  if (codec::supports(level, codec::feature::shard_separators)) return {};
  for (const auto& [name, type] : described.actors) {
    if (type.shard_separator.empty()) continue;
    return {error_code::refused,
            "the shard separator of " + name +
                " needs feature level 4. Upgrade every node, then run troupectl finish-upgrade",
            {}};
  }
  return {};
}

error check_tenant_schema(const schema& described) {
  std::string why;
  for (const auto& [name, type] : described.actors) {
    if (why.empty() && name != limit_type) why = problem_of_separator(name, type.shard_separator);
  }
  for (const auto& start : described.starts) {
    if (why.empty()) why = problem_of_start(start, separator_of(described, start.type));
  }
  return why.empty() ? error{} : error{error_code::invalid_argument, std::move(why), {}};
}

std::string tenant_group_name(std::string_view app, std::string_view tenant) {
  return std::string(app).append(1, ':').append(tenant);
}

std::string_view tenant_in_group_name(std::string_view app, std::string_view group) {
  const auto name = codec::split_exact_name(group).name;
  if (app.empty() || codec::kind_named_by(name) != app) return {};
  return name.substr(app.size() + 1);
}

raft::expected<std::string_view, error> tenant_named_by(std::string_view key,
                                                        std::string_view separator) {
  if (separator.empty()) {
    return no_tenant_named("each tenant has its own actors of this type, so no key names one");
  }
  const auto tenant = key.substr(0, key.find(separator));
  if (!codec::kind_named_by(tenant_group_name("a", tenant)).empty()) return tenant;
  return no_tenant_named("key '" + printable(key) + "' names no tenant; before its first '" +
                         std::string(separator) + "', use 1 to " +
                         std::to_string(codec::group_key_bytes_max) +
                         " letters, digits, '.', '_' or '-'");
}

raft::expected<std::string_view, error> tenant_named_by(const schema& described,
                                                        const actor_address& actor) {
  const auto type = find_actor(described, actor.type);
  if (!type) return raft::unexpected(type.error());
  return tenant_named_by(actor.key, (*type)->shard_separator);
}

raft::expected<std::string_view, error> tenant_in_prefix(std::string_view prefix,
                                                         std::string_view separator) {
  if (!prefix.empty() || separator.empty()) return tenant_named_by(prefix, separator);
  return no_tenant_named(
      "the app has a group for each tenant, so a list needs a prefix that names "
      "one, such as 'acme" +
      std::string(separator) + "'");
}

error check_tenant(const schema& described, const actor_address& actor, std::string_view tenant) {
  if (actor.type == limit_type || tenant_of(described, actor) == tenant) return {};
  const auto owner = tenant_named_by(described, actor);
  if (!owner) return owner.error();
  return {error_code::invalid_argument,
          "the actor belongs to tenant " + std::string(*owner) + ", not to " + std::string(tenant),
          {}};
}

// Neither a type nor a separator has a control character.
std::string describe_tenant_layout(const schema& described) {
  std::string text(tenant_layout_start);
  for (const auto& [name, type] : described.actors) {
    text.append(name).append(1, '\t').append(type.shard_separator).append(1, '\n');
  }
  return text;
}

std::optional<by_name<std::string>> read_tenant_layout(std::string_view response) {
  if (!response.starts_with(tenant_layout_start)) return std::nullopt;
  by_name<std::string> separators;
  for (auto rest = response.substr(tenant_layout_start.size()); !rest.empty();) {
    const auto tab = rest.find('\t');
    const auto end = rest.find('\n');
    if (end == std::string_view::npos || tab > end) return std::nullopt;
    separators.emplace(rest.substr(0, tab), rest.substr(tab + 1, end - tab - 1));
    rest.remove_prefix(end + 1);
  }
  return separators;
}

}  // namespace troupe::durable
