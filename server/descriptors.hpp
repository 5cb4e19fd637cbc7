// descriptors: raises the open file limit as far as the system allows. How the files are shared is
// in persistence/descriptor_share.hpp.
#pragma once

#include "server/options.hpp"

namespace troupe::apps {

/// Raises the soft limit to the hard limit, and warns if that fails or allows fewer connections
/// than the options request. Call it before any component takes its share.
void raise_descriptor_limit(const trouped_options& options);

/// The part of their shares that the other ports cannot use under their settings. gRPC may use it.
std::size_t spare_descriptors(const trouped_options& options);

}  // namespace troupe::apps
