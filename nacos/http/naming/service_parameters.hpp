// service_parameters: fills the typed naming requests from form parameters. Independent of groups
// and of routes.
#pragma once

#include <optional>

#include "http/dialect/naming_parameters.hpp"
#include "nacos/operations/naming_requests.hpp"

namespace troupe::http {

using service_name = naming::service_key;

// The results point into `p`.
service_request service_in(const naming_parameters& p);
/// Only the fields that identify the instance.
instance_request identity_in(const naming_parameters& p);
instance_request instance_in(const naming_parameters& p);
std::optional<bool> enabled_in(const naming_parameters& p);

// Errors of these functions are plain text in every API version.

/// The limits of all parameters that were sent. nacos/behaviour#parameter-checks.
std::optional<response> check_parameters(const naming_parameters& p);
naming_read<service_name> read_service(const naming_parameters& p);
naming_read<naming::text_map> read_metadata(const naming_parameters& p,
                                            null_values nulls = null_values::absent);

}  // namespace troupe::http
