// resources: the resources that a Nacos request needs permission for, whichever transport it uses.
// nacos/behaviour#authentication. Independent of users and their permissions.
//
// An empty namespace is the default one. An empty group or name stands for all of them.
#pragma once

#include <string_view>

#include "http/access/account_table.hpp"
#include "nacos/operations/naming_requests.hpp"

namespace troupe::http {

resource service_resource(std::string_view namespace_id, std::string_view group = {},
                          std::string_view name = {});
/// The service that the request names or, without a valid name, all services of its group.
resource service_resource(const service_request& r);
/// What list_service_names() shows, whichever service the request names.
resource service_list_resource(const service_request& r);
resource config_resource(std::string_view tenant, std::string_view group = {},
                         std::string_view data_id = {});

}  // namespace troupe::http
