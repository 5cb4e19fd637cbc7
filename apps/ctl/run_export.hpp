// run_export: prints the journals of unfinished runs (durable/workers/journal_json.hpp). It copies
// the nodes' JSON as text, so no value changes on the way.
//
// Each line is one run in UTF-8. A reader should also accept CRLF and a byte order mark, which a
// shell's redirection may add, and ignore empty lines and unknown members.
//
// The export includes each completed child that its parent may still undo, because undoing replays
// it. Finding those reads all completed runs of the workflow. Different runs are read at different
// moments: one that starts meanwhile may be missing, and one that ends first is left out. If a
// run's journal is replaced between two pages, it is read again, up to 10 times.
#pragma once

#include "apps/ctl/run_selection.hpp"

namespace troupe::apps {

outcome export_runs(session& s, const run_arguments& given);

}  // namespace troupe::apps
