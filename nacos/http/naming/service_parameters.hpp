// service_parameters: reads and checks the parameters that name a service or describe an instance,
// as Nacos does. Independent of groups and of routes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "http/dialect/naming_parameters.hpp"
#include "nacos/naming/service.hpp"

namespace troupe::http {

using service_name = naming::service_key;

/// The limits on lengths and characters (nacos-interfaces#parameter-checks) of whatever is given;
/// nothing when all hold.
std::optional<response> check_parameters(const naming_parameters& p);

/// serviceName, groupName, namespaceId.
naming_read<service_name> read_service(const naming_parameters& p);
enum class null_values : std::uint8_t {
  absent,
  empty,  ///< for whoever asks about the keys alone
};
/// The parameter `metadata`, empty when absent: a JSON object, whose scalars become texts as they
/// are written, or `k=v,k2=v2`.
naming_read<std::map<std::string, std::string>> read_metadata(
    const naming_parameters& p, null_values nulls = null_values::absent);

/// Elements of a comma list that are not blank.
std::vector<std::string> split_clusters(std::string_view list);

}  // namespace troupe::http
