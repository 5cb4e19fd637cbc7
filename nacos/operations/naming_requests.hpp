// naming_requests: the typed naming requests that HTTP and gRPC fill in, and their validation.
// nacos/behaviour#parameter-checks, #registration. Independent of transports and stored state.
//
// Texts are trimmed views into the transport's request. An empty text means that it was not sent.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "nacos/naming/service.hpp"
#include "nacos/operations/refusal.hpp"

namespace troupe::http {

struct service_request {
  std::string_view namespace_id;
  std::string_view group;
  std::string_view name;        ///< "name", or "group@@name", which overrides `group`
  std::string_view clusters{};  ///< comma-separated
};

/// A field that failed to parse keeps its error, because Nacos reports errors in a fixed order.
struct instance_request {
  service_request service;
  std::string_view cluster{};
  std::string_view ip{};
  checked<std::optional<std::uint16_t>> port = std::optional<std::uint16_t>();
  checked<std::optional<double>> weight = std::optional<double>();
  checked<naming::text_map> metadata = naming::text_map();
  bool healthy = true;
  bool enabled = true;
  std::optional<bool> ephemeral{};
};

/// A validated instance_request.
struct registration {
  naming::service_key service;
  naming::host instance;
  std::optional<bool> ephemeral;  ///< unset if the client did not specify it
};

// ---- fields -------------------------------------------------------------------------------------

checked<bool> parse_flag(std::string_view parameter, std::string_view text, bool otherwise);
checked<std::optional<std::uint16_t>> parse_port(std::string_view text);
checked<std::optional<double>> parse_weight(std::string_view text);

enum class null_values : std::uint8_t {
  absent,
  empty,  ///< for requests that use only the keys
};
/// Limits the size and depth of serialized metadata before it is parsed.
std::optional<refusal> check_metadata_text(std::string_view text);
/// Parses a JSON object, whose numbers keep their exact digits, or `k=v,k2=v2`. `text` must
/// have passed check_metadata_text() or naming_parameters::of().
checked<naming::text_map> parse_metadata(std::string_view text,
                                         null_values nulls = null_values::absent);
/// Returns nothing unless `object` is a JSON object of scalars.
std::optional<naming::text_map> metadata_from(const nlohmann::json& object,
                                              null_values nulls = null_values::absent);

/// The non-blank elements of a comma-separated list.
std::vector<std::string> split_clusters(std::string_view list);

// ---- limits: checked first, on every field that was sent ----------------------------------------

std::optional<refusal> check_limits(const service_request& r);
/// Includes the limits of its service.
std::optional<refusal> check_limits(const instance_request& r);
std::optional<refusal> check_limits(const naming::text_map& metadata);

// ---- validation: required fields, defaults and rules --------------------------------------------

refusal required(std::string_view parameter);

checked<naming::service_key> validate_service(const service_request& r);
/// Validates only what identifies the instance: service, ip, port and cluster.
checked<registration> validate_identity(const instance_request& r);
checked<registration> validate_registration(instance_request r);

}  // namespace troupe::http
