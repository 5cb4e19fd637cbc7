// configuration_answers: how queries of the configuration centre are answered from its state. Knows
// nothing of how the state changes.
#pragma once

#include <string>

#include "nacos/state/configuration/configuration_queries.hpp"
#include "nacos/state/configuration/item_index.hpp"
#include "raft/expected.hpp"
#include "troupe/processor.hpp"

namespace troupe::processors::config {

/// The encoded answer, or why there is none.
using answered = raft::expected<std::string, std::string>;

answered answer(const get& q, const persistence::state_view& view);
/// Without an index, it visits every match to count them.
answered answer(const search& q, const persistence::state_view& view,
                const item_index* index = nullptr);
answered answer(const list& q, const persistence::state_view& view);
answered answer(const list_matches& q, const persistence::state_view& view);
answered answer(const list_ids& q, const persistence::state_view& view);
answered answer(const get_release& q, const persistence::state_view& view);
answered answer(const history& q, const persistence::state_view& view);
answered answer(const get_history_row& q, const persistence::state_view& view);
answered answer(const previous_history_row& q, const persistence::state_view& view);
answered answer(const next_history_row& q, const persistence::state_view& view);

}  // namespace troupe::processors::config
