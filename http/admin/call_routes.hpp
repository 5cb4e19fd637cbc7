// call_routes: commands and queries as text, for groups that have a text form.
// docs/specification/administration.md. Independent of what the texts mean.
#pragma once

#include <map>
#include <string>

#include "http/access/guard.hpp"
#include "http/routes.hpp"
#include "troupe/processor.hpp"

namespace troupe::http {

/// `forms` is keyed by the name of a group or kind. No other group can be called: its own routes
/// validate and stamp its commands. `door` must outlive the routes.
void add_call_routes(router& routes, const view_ptr& view, const guard& door,
                     std::map<std::string, text_form> forms,
                     const std::shared_ptr<groups::cluster_directory>& directory = nullptr);

}  // namespace troupe::http
