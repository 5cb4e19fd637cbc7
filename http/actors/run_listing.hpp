// run_listing: GET /actors/v1/{app}/{type}?runs=list or count, for a workflow. Independent of
// permissions, which are those of any list of actors.
#pragma once

#include <string>

#include "http/actors/run_search.hpp"

namespace troupe::http {

/// With `is_public`, the errors leave out unexpected exceptions.
void list_runs(const exchange_ptr& call, const app_ptr& app, const std::string& type,
               const read_parameters& given, bool is_public);

}  // namespace troupe::http
