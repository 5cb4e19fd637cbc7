// tenant_names: finds the tenant in the names by which permissions and requests refer to actors.
// Pure, and independent of schemas, so it also works on a node that does not run the app.
//
// The separator of an app with tenants cannot begin with a character of a tenant's name. So the
// tenant ends at the first other character of the key.
#pragma once

#include <string_view>

namespace troupe::http {

/// For `TYPE/KEY`. The view is into `name`, and may be empty.
std::string_view tenant_in_actor_name(std::string_view name);

/// For a permission's `TYPE/KEY`. Empty if a wildcard lets it cover several tenants: `log/acme/*`
/// names a tenant, but `log/acme*` does not.
std::string_view tenant_in_actor_pattern(std::string_view pattern);

}  // namespace troupe::http
