// access_services: what the guard and the routes of accounts stand on beside the
// groups. Knows nothing of who makes the parts; apps/ and the tests do.
#pragma once

#include <memory>

#include "http/access/account_table.hpp"
#include "http/access/authenticator.hpp"

namespace troupe::http {

/// None is null. The configuration group tells the tables.
struct access_services {
  std::shared_ptr<const account_table> accounts;
  std::shared_ptr<authenticator> who;
};

}  // namespace troupe::http
