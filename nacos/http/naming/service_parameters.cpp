#include "nacos/http/naming/service_parameters.hpp"

#include "http/dialect/naming_text.hpp"
#include "nacos/http/naming/naming_dialect.hpp"
#include "nacos/operations/name_rules.hpp"

namespace troupe::http {

namespace {

std::string_view view_of(const naming_parameters& p, std::string_view name) {
  return p.find(name).value_or("");
}

/// True if this metadata is within the limits in any format, so that the check need not parse it.
/// A pair takes at least two characters.
bool is_surely_within_limits(std::string_view metadata) {
  constexpr auto bytes_max = 2 * processors::naming::metadata_pairs_max;
  static_assert(bytes_max <= processors::naming::metadata_bytes_max);
  return metadata.size() <= bytes_max && metadata.find('\\') == std::string_view::npos &&
         examine(metadata).valid;
}

}  // namespace

service_request service_in(const naming_parameters& p) {
  return {view_of(p, "namespaceId"), view_of(p, "groupName"), view_of(p, "serviceName"),
          view_of(p, "clusters")};
}

instance_request identity_in(const naming_parameters& p) {
  instance_request r{service_in(p)};
  r.cluster = p.find("clusterName").value_or(view_of(p, "cluster"));
  r.ip = view_of(p, "ip");
  r.port = parse_port(view_of(p, "port"));
  r.ephemeral = p.flag("ephemeral");
  return r;
}

instance_request instance_in(const naming_parameters& p) {
  auto r = identity_in(p);
  r.weight = parse_weight(view_of(p, "weight"));
  r.metadata = parse_metadata(view_of(p, "metadata"));
  r.healthy = p.flag("healthy").value_or(true);
  r.enabled = enabled_in(p).value_or(true);
  return r;
}

std::optional<bool> enabled_in(const naming_parameters& p) {
  const auto enabled = p.flag("enabled");
  return enabled ? enabled : p.flag("enable");
}

std::optional<response> check_parameters(const naming_parameters& p) {
  auto r = identity_in(p);
  const auto metadata = view_of(p, "metadata");
  if (!is_surely_within_limits(metadata)) r.metadata = parse_metadata(metadata);
  // `cluster` is checked even if a valid `clusterName` overrides it.
  if (!check_name("cluster", r.cluster, 64, name_rule::word)) r.cluster = view_of(p, "cluster");
  const auto bad = check_limits(r);
  return bad ? std::optional(refusal_text(*bad)) : std::nullopt;
}

naming_read<service_name> read_service(const naming_parameters& p) {
  return naming_dialect(naming_version::v1).worded(validate_service(service_in(p)));
}

naming_read<naming::text_map> read_metadata(const naming_parameters& p, null_values nulls) {
  return naming_dialect(naming_version::v1).worded(parse_metadata(view_of(p, "metadata"), nulls));
}

}  // namespace troupe::http
