#include "nacos/operations/naming_requests.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "http/dialect/boolean_words.hpp"
#include "http/dialect/naming_text.hpp"
#include "http/wire/json_body.hpp"
#include "nacos/naming/beat_times.hpp"
#include "nacos/naming/json_text.hpp"
#include "nacos/operations/name_rules.hpp"

namespace troupe::http {

namespace {

struct grouped_name {
  std::string_view group;
  std::string_view name;
  bool has_prefix = false;  ///< the group comes from "group@@name"
};

grouped_name split_name(const service_request& r) {
  const auto at = r.name.find("@@");
  if (at == std::string_view::npos) return {r.group, r.name, false};
  return {r.name.substr(0, at), r.name.substr(at + 2), true};
}

/// `k=v,k2=v2`
std::optional<naming::text_map> parse_pairs(std::string_view text) {
  naming::text_map out;
  while (!text.empty()) {
    const auto pair = text.substr(0, text.find(','));
    text.remove_prefix(std::min(text.size(), pair.size() + 1));
    const auto equals = pair.find('=');
    if (equals == std::string_view::npos || equals + 1 == pair.size() ||
        pair.find('=', equals + 1) != std::string_view::npos) {
      return std::nullopt;
    }
    out.emplace(pair.substr(0, equals), pair.substr(equals + 1));
  }
  return out;
}

std::optional<refusal> check_rules(const naming::host& h) {
  const auto times = naming::beat_times::of(h.metadata);
  if (times.unhealthy_after_ms < times.interval_ms || times.removed_after_ms < times.interval_ms) {
    return invalid(
        "Instance 'heart beat interval' must less than 'heart beat timeout' and "
        "'ip delete timeout'.",
        nacos_code::instance_error);
  }
  if (is_cluster_name(h.cluster)) return std::nullopt;
  return invalid("Instance 'clusterName' should be characters with only 0-9a-zA-Z-. (current: " +
                     h.cluster + ")",
                 nacos_code::instance_error);
}

}  // namespace

checked<bool> parse_flag(std::string_view parameter, std::string_view text, bool otherwise) {
  if (const auto flag = text.empty() ? otherwise : read_boolean(text)) return *flag;
  return raft::unexpected(illegal(parameter, "the value should be true or false."));
}

checked<std::optional<std::uint16_t>> parse_port(std::string_view text) {
  if (text.empty()) return std::optional<std::uint16_t>();
  const auto port = parse_number(text, 0, UINT16_MAX);
  if (port) return std::optional(static_cast<std::uint16_t>(*port));
  return raft::unexpected(illegal("port", "the value should be between 0 and 65535."));
}

checked<std::optional<double>> parse_weight(std::string_view text) {
  if (text.empty()) return std::optional<double>();
  double weight = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), weight);
  const bool is_number = failure == std::errc{} && end == text.data() + text.size();
  if (is_number && weight >= 0 && weight <= processors::naming::weight_max) {
    return std::optional(weight);
  }
  return raft::unexpected(
      invalid("instance format invalid: The weights range from 0.0 to 10000.0",
              is_number ? nacos_code::weight_error : nacos_code::parameter_validate_error));
}

std::optional<refusal> check_metadata_text(std::string_view text) {
  constexpr std::size_t bytes_max = 64U << 10U;
  if (text.size() > bytes_max) {
    return illegal("metadata",
                   "it should not have more than " + std::to_string(bytes_max) + " bytes.");
  }
  return nests_too_deep(text) ? std::optional(invalid(too_deep_text("metadata"))) : std::nullopt;
}

checked<naming::text_map> parse_metadata(std::string_view text, null_values nulls) {
  if (text.empty() || text == "null") return naming::text_map();
  const auto parsed = parse_json_as_written(naming::without_lone_surrogates(text));
  // PHP and Lua encode an empty map as an array.
  if (parsed.is_array() && parsed.empty()) return naming::text_map();
  auto metadata = parsed.is_discarded() ? parse_pairs(text) : metadata_from(parsed, nulls);
  if (metadata) return std::move(*metadata);
  return raft::unexpected(invalid("metadata format incorrect:" + std::string(text),
                                  nacos_code::instance_metadata_error));
}

std::optional<naming::text_map> metadata_from(const nlohmann::json& object, null_values nulls) {
  if (!object.is_object()) return std::nullopt;
  naming::text_map out;
  for (const auto& [key, value] : object.items()) {
    if (value.is_structured()) return std::nullopt;
    if (!value.is_null()) {
      out.emplace(key, value.is_string() ? value.get<std::string>() : value.dump());
    } else if (nulls == null_values::empty) {
      out.emplace(key, "");
    }
  }
  return out;
}

std::vector<std::string> split_clusters(std::string_view list) {
  std::vector<std::string> out;
  while (!list.empty()) {
    const auto element = list.substr(0, list.find(','));
    list.remove_prefix(std::min(list.size(), element.size() + 1));
    const auto name = trimmed(element);
    if (!name.empty()) out.emplace_back(name);
  }
  return out;
}

std::optional<refusal> check_limits(const service_request& r) {
  const auto parts = split_name(r);
  if (auto bad = check_name("namespaceId/tenant", r.namespace_id, 64, name_rule::word)) return bad;
  if (auto bad = check_name("serviceName", parts.name, 512, name_rule::service)) return bad;
  if (auto bad = check_name("group", parts.group, 128, name_rule::group)) return bad;
  for (const auto& cluster : split_clusters(r.clusters)) {
    if (auto bad = check_name("cluster", cluster, 64, name_rule::word)) return bad;
  }
  return std::nullopt;
}

std::optional<refusal> check_limits(const instance_request& r) {
  if (auto bad = check_limits(r.service)) return bad;
  if (auto bad = check_name("cluster", r.cluster, 64, name_rule::word)) return bad;
  if (auto bad = check_name("ip", r.ip, 128, name_rule::plain)) return bad;
  if (!r.port) return r.port.error();
  // Malformed metadata is an error only for the operations that use it.
  return r.metadata ? check_limits(*r.metadata) : std::nullopt;
}

/// These are the limits of the Raft groups. Newer Nacos servers accept 1,024 characters and older
/// ones any number, but Dubbo registers more than 1,024.
std::optional<refusal> check_limits(const naming::text_map& metadata) {
  using processors::naming::metadata_bytes_max;
  using processors::naming::metadata_pairs_max;
  std::size_t bytes = 0;
  for (const auto& [key, value] : metadata) {
    if (!examine(key).valid || !examine(value).valid) return bad_characters("Metadata");
    bytes += key.size() + value.size();
  }
  if (bytes > metadata_bytes_max) return too_long("Metadata", metadata_bytes_max);
  if (metadata.size() <= metadata_pairs_max) return std::nullopt;
  return illegal("Metadata", "it has more than " + std::to_string(metadata_pairs_max) + " keys.");
}

refusal required(std::string_view parameter) {
  return absent(parameter, "Param '" + std::string(parameter) + "' is required.");
}

checked<naming::service_key> validate_service(const service_request& r) {
  if (r.name.empty()) return raft::unexpected(required("serviceName"));
  const auto malformed = [](std::string_view why) {
    return raft::unexpected(illegal("serviceName", why, nacos_code::service_name_error));
  };
  const auto parts = split_name(r);
  if (parts.name.empty()) return malformed("it should be format as 'groupName@@serviceName'");
  if (parts.has_prefix && parts.group.empty()) return malformed("groupName can't be empty");
  return naming::service_key{std::string(r.namespace_id.empty() ? "public" : r.namespace_id),
                             std::string(parts.group.empty() ? "DEFAULT_GROUP" : parts.group),
                             std::string(parts.name)};
}

checked<registration> validate_identity(const instance_request& r) {
  if (r.service.name.empty()) return raft::unexpected(required("serviceName"));
  if (r.ip.empty()) return raft::unexpected(required("ip"));
  if (r.port && !*r.port) return raft::unexpected(required("port"));
  auto service = validate_service(r.service);
  if (!service) return raft::unexpected(service.error());
  if (!r.port) return raft::unexpected(r.port.error());
  registration out{std::move(*service), {}, r.ephemeral};
  out.instance.ip = r.ip;
  out.instance.port = **r.port;
  out.instance.cluster = r.cluster.empty() ? "DEFAULT" : r.cluster;
  return out;
}

checked<registration> validate_registration(instance_request r) {
  auto out = validate_identity(r);
  if (!out) return out;
  if (!r.metadata) return raft::unexpected(r.metadata.error());
  auto& h = out->instance;
  h.metadata = std::move(*r.metadata);
  if (auto bad = check_rules(h)) return raft::unexpected(std::move(*bad));
  if (!r.weight) return raft::unexpected(r.weight.error());
  h.weight = r.weight->value_or(1);
  h.healthy = r.healthy;
  h.enabled = r.enabled;
  return out;
}

}  // namespace troupe::http
