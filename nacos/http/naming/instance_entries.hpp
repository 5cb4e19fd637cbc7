// instance_entries: how persistent instances are registered and removed: the entry for their group,
// and how its refusals are told. nacos-interfaces#registration. Knows nothing of requests.
#pragma once

#include <string>
#include <string_view>

#include "nacos/http/naming/instance_parameters.hpp"
#include "nacos/http/naming/naming_dialect.hpp"
#include "nacos/naming/catalogue.hpp"
#include "nacos/state/naming/naming_messages.hpp"

namespace troupe::http {

/// `verb`: processors::naming::verb_add or verb_delete.
std::string instance_entry(std::string_view verb, const registration& r,
                           const naming::catalogue& services,
                           const processors::naming::stamp& stamp);

/// What the group's refusal, or a failure to reach it, answers.
response instance_entry_failed(const naming_dialect& says, const error& why);

}  // namespace troupe::http
