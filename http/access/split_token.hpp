// split_token: splits an access token so that a script in the browser can never read all of it. The
// page keeps the front, and the end of the signature is in an HttpOnly cookie. Neither part is
// useful alone, which matters because browsers send a host's cookies to all of its ports.
// Independent of the token's content.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

namespace troupe::http {

struct split_token {
  std::string front;   ///< sent in place of the token
  std::string cookie;  ///< the value of Set-Cookie
};

/// `token` must be signed.
split_token split_for_browser(std::string_view token, std::chrono::seconds lifetime);

/// The value of Set-Cookie that deletes the cookie of this front.
std::string cookie_removal(std::string_view front);

/// The whole token if `sent` is a front whose end is in `cookies`; otherwise `sent`.
std::string join_token(std::string_view sent, std::string_view cookies);

}  // namespace troupe::http
