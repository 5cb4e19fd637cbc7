// run_listing: GET /actors/v1/{app}/{type}?runs=list or count, for a workflow. Independent of
// permissions, which are those of any list of actors.
//
// Runs are in the order of their keys, each with `key`, `phase`, `version`, `error`, `started_ms`
// and `ended_ms`. A count has `version`, `phase` and `count`. `started_after_ms` is inclusive, and
// `held=true` selects the completed children that a parent may still undo.
#pragma once

#include <string>

#include "http/actors/run_search.hpp"

namespace troupe::http {

/// With `is_public`, the errors leave out unexpected exceptions.
void list_runs(const exchange_ptr& call, const app_ptr& app, const std::string& type,
               const read_parameters& given, bool is_public);

}  // namespace troupe::http
