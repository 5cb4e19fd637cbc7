#include "http/access/split_token.hpp"

#include "processors/md5.hpp"

namespace troupe::http {

namespace {

/// Half of the shortest signature, HS256's 43 characters: each part is missing over 120 bits.
constexpr std::size_t end_characters = 22;
constexpr char front_mark = '~';
constexpr std::string_view cookie_attributes = "; Path=/; HttpOnly; SameSite=Strict; Max-Age=";

/// A cookie for each token: tabs may have different users, and a host may have several nodes.
std::string cookie_prefix(std::string_view front) {
  return "troupe-" + processors::md5_hex(front).substr(0, 8) + '=';
}

}  // namespace

split_token split_for_browser(std::string_view token, std::chrono::seconds lifetime) {
  const auto cut = token.size() - end_characters;
  const auto front = std::string(token.substr(0, cut)) + front_mark;
  return {front, cookie_prefix(front).append(token.substr(cut)).append(cookie_attributes) +
                     std::to_string(lifetime.count())};
}

std::string cookie_removal(std::string_view front) {
  return cookie_prefix(front).append(cookie_attributes) + '0';
}

std::string join_token(std::string_view sent, std::string_view cookies) {
  std::string token(sent);
  if (!sent.ends_with(front_mark)) return token;
  const auto prefix = cookie_prefix(sent);
  const auto at = cookies.find(prefix);
  if (at == std::string_view::npos) return token;
  token.pop_back();
  return token.append(cookies.substr(at + prefix.size(), end_characters));
}

}  // namespace troupe::http
