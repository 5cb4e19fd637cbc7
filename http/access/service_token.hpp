// service_token: the text of a long-lived token, and the hash that the cluster stores instead of
// it. Independent of accounts and requests.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace troupe::http {

/// "troupe_" and 256 random bits in hexadecimal. Nullopt if the system has no random numbers.
std::optional<std::string> make_service_token();

/// Whether it has the prefix, which no JSON Web Token has.
bool is_service_token(std::string_view token);

/// SHA-256 in hexadecimal. Only for secrets that cannot be guessed, because it is fast.
std::string hash_of_secret(std::string_view secret);

}  // namespace troupe::http
