// instance_ids: the instanceId of who asks for a generated one (nacos/behaviour#identity). Made by
// the proposer, so that apply needs no chance. Knows nothing of how instances are registered.
#pragma once

#include <string>

#include "nacos/naming/catalogue.hpp"
#include "nacos/operations/naming_requests.hpp"
#include "nacos/state/naming/naming_messages.hpp"

namespace troupe::http {

/// Whether the metadata asks for a generated id, and the client has chosen none.
bool needs_generated_id(const naming::host& h);

/// Empty when the metadata asks for none. An instance that registers again keeps the id that it
/// has: SDKs register often, and whoever knows it by its id goes on knowing it.
std::string generated_id(const registration& r, const naming::catalogue& known,
                         const processors::naming::stamp& s);

}  // namespace troupe::http
