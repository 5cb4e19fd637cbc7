// split_token: an access token in two parts, so that a browser never holds it where a script can
// take it. The page keeps the front; the end of the signature is in a cookie that no script reads.
// Neither part is of use alone, which matters because browsers send a host's cookies to all of its
// ports. Knows nothing of what a token says.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

namespace troupe::http {

struct split_token {
  std::string front;   ///< sent in the place of the token
  std::string cookie;  ///< the value of Set-Cookie
};

/// `token` is a signed one.
split_token split_for_browser(std::string_view token, std::chrono::seconds lifetime);

/// The whole token when `sent` is a front whose end is among `cookies`; else `sent`.
std::string join_token(std::string_view sent, std::string_view cookies);

}  // namespace troupe::http
