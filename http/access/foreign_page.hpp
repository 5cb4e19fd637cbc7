// foreign_page: detects cross-site requests. A browser can reach ports that the page's owner
// cannot, such as those on loopback. Independent of users and routes.
#pragma once

#include "http/wire/exchange.hpp"

namespace troupe::http {

/// Only for requests that change something, hold a resource or are costly: a foreign page cannot
/// see the response to a read. Browsers report the origin; other programs do not.
bool is_sent_by_foreign_page(const request& r);
response refuse_page(const request& r);
/// For a Host header that host_rule does not accept.
response refuse_host(const request& r);

}  // namespace troupe::http
