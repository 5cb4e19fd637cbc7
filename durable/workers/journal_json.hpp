// journal_json: an exported run as JSON, which the test kits' check_runs read. Independent of HTTP.
//
// Every run has `app`, `type`, `key`, `phase`, `version` and `error`. A completed child that its
// parent may still undo has "held":true directly after `phase`. The rest depends on its engine:
//   a live run            `seed`, `records` and the optional `earlier_version`, as in a turn with
//                         the whole journal
//   an SDK's own engine   `state` and `state_version`, as in a turn
//   C++                   `stored`, the actor's encoded state in Base64, and `rows`: the segments
//                         and oversized results of its journal, each with `table`, and with `key`
//                         and `value` in Base64
//   any                   `unreadable`, with the reason, if the node cannot read it
// A worker's values have the newest stored schema, and are exact JSON.
#pragma once

#include <string>

#include "durable/app_definition.hpp"
#include "durable/encoding/json.hpp"
#include "durable/shard/handlers/journal_pages.hpp"

namespace troupe::durable {

/// Only a run's first page has a state. `detail` is the fidelity with which values are stored.
std::string journal_page_json(const app_definition& app, const schema& active,
                              const actor_address& run, const journal_page& page, fidelity detail);

}  // namespace troupe::durable
