// call_routes: commands and queries as text, for the groups whose processors say how they are
// typed. docs/http/cluster.md. Knows nothing of what the texts mean.
#pragma once

#include <map>
#include <string>

#include "groups/text_form.hpp"
#include "http/routes.hpp"

namespace troupe::http {

/// `forms`: by the name of the group. No other group can be called: its commands are checked and
/// stamped by routes of their own.
void add_call_routes(router& routes, const view_ptr& view, std::map<std::string, text_form> forms);

}  // namespace troupe::http
