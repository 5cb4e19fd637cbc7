// descriptors: as many open files as the system lets the server have. Knows nothing of who
// takes them: persistence/descriptor_share.hpp.
#pragma once

#include "server/options.hpp"

namespace troupe::apps {

/// Raises the soft limit to the hard one, and says in the log when that fails or leaves fewer
/// connections than the options ask for. Before anything takes its share.
void raise_descriptor_limit(const trouped_options& options);

/// What the other ports leave of their shares because their settings allow less: gRPC may use it.
std::size_t spare_descriptors(const trouped_options& options);

}  // namespace troupe::apps
