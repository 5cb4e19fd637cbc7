// journal_json: an exported run as JSON (docs/specification/run-export.md). Independent of HTTP.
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
