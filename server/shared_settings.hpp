// shared_settings: the settings that must match on all nodes, in the form in which a node
// reports them to `troupectl doctor`. Independent of how they are compared.
#pragma once

#include "http/wire/server_options.hpp"
#include "server/options.hpp"

namespace troupe::apps {

/// Authentication settings are included only with --auth: without it they have no effect, and the
/// report is public. A secret appears as an HMAC under the token key, so it is no easier to guess
/// from the report than the key is from an access token.
http::shared_settings shared_settings_of(const trouped_options& options,
                                         const std::string& token_key_bytes);

}  // namespace troupe::apps
