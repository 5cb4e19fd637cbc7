// config_dialect: the versions of the configuration API, where they differ: what namespaces and
// groups are called, how success, refusals and failures are worded. nacos/behaviour#answers,
// #configurations. Knows nothing of what is asked.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "nacos/operations/refusal.hpp"
#include "troupe/error.hpp"

namespace troupe::http {

enum class config_dialect : std::uint8_t { v1, v2, v3 };

std::string_view tenant_parameter(config_dialect d);
const char* group_parameter(config_dialect d);
std::string_view user_parameter(config_dialect d);

/// Makes an operation send its refusals in this version's format.
caller caller_of(exchange_ptr call, config_dialect d);

/// v1: the bare value; later: a Result around it.
response config_answer(config_dialect d, nlohmann::ordered_json data);
/// v1: the text alone; later: a Result with code and text.
response config_refusal(config_dialect d, unsigned status, nacos_code code,
                        const std::string& text);
response config_refusal(config_dialect d, const refusal& why);
/// 400: what a request says is wrong.
response config_invalid(config_dialect d, const std::string& text);
/// A write or a read that failed.
response config_failed(config_dialect d, const error& why);

}  // namespace troupe::http
