// health_extension: the cluster's health verdict as routes and as a metric; see
// docs/specification/administration.md. Any node serves them, also without a quorum. Independent of
// the rules.
#pragma once

#include <memory>

#include "http/extension.hpp"
#include "node/health_surveyor.hpp"

namespace troupe::http {

extension health_extension(const std::shared_ptr<groups::health_surveyor>& surveyor);

}  // namespace troupe::http
