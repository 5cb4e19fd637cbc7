// directory_processor: the state machine of the directory's group. It applies placement commands,
// stores the rows that they change, and passes those to the view once they are committed.
// Independent of the rules and of the encoding, which are in cluster/placement/.
#pragma once

#include <memory>

#include "cluster/directory/directory_view.hpp"
#include "troupe/processor.hpp"

namespace troupe::groups {

/// The reply to a command is empty, or an encoded rejection. The reply to any query is the encoded
/// placement::log_clock.
std::shared_ptr<processor> make_directory_processor(std::shared_ptr<directory_view> view);

}  // namespace troupe::groups
