// node_response: distinguishes a node's response from a page that a proxy made. Only the former
// says whether a request ran. web/node_response.js does so for the console. Independent of
// connections and retries.
//
// A proxy can forward a write, lose the connection and return 503, although the write was applied.
// So after such a page a write is not repeated, and its outcome is unknown. A read or a sign-in
// goes to the next endpoint.
#pragma once

#include "apps/ctl/cluster_client.hpp"

namespace troupe::apps {

/// True if the response has a node's Server header. Many proxies replace that header, so it is also
/// true if the response has the form that nodes of any release use on the request's route.
bool is_from_node(const http_request& request, const http_answer& answer);

}  // namespace troupe::apps
