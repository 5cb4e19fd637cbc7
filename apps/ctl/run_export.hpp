// run_export: prints the journals of unfinished runs (docs/specification/run-export.md). It copies
// the nodes' JSON as text, so no value changes on the way.
#pragma once

#include "apps/ctl/run_selection.hpp"

namespace troupe::apps {

outcome export_runs(session& s, const run_arguments& given);

}  // namespace troupe::apps
