#include "apps/ctl/endpoints.hpp"

#include <algorithm>
#include <cctype>

#include "codec/address.hpp"

namespace troupe::apps {
namespace {

constexpr std::string_view between_endpoints = ", ;\t\r\n";

/// Returns whether `text` started with the scheme.
bool remove_scheme(std::string_view& text, std::string_view scheme) {
  const bool has_scheme =
      text.size() > scheme.size() &&
      std::equal(scheme.begin(), scheme.end(), text.begin(), [](char wanted, unsigned char c) {
        return static_cast<char>(std::tolower(c)) == wanted;
      });
  if (has_scheme) text.remove_prefix(scheme.size());
  return has_scheme;
}

}  // namespace

raft::expected<std::vector<std::string>, std::string> read_endpoints(std::string_view list,
                                                                     bool tls_by_default) {
  std::vector<std::string> endpoints;
  while (!list.empty()) {
    const auto element = list.substr(0, list.find_first_of(between_endpoints));
    list.remove_prefix(std::min(list.size(), element.size() + 1));
    if (element.empty()) continue;
    auto address = element;
    const bool has_tls = remove_scheme(address, tls_scheme) ||
                         (!remove_scheme(address, "http://") && tls_by_default);
    const bool is_url = address.size() < element.size();
    std::string node(address.substr(0, address.find('/')));
    if (is_url && (node.ends_with(']') || node.find(':') == std::string::npos)) {
      node += has_tls ? ":443" : ":80";
    }
    if (!codec::split_address(node) || node.find_first_of("@?#") != std::string::npos) {
      return raft::unexpected('"' + std::string(element) +
                              "\" must be host:port, as in 127.0.0.1:8101 or [::1]:8101");
    }
    endpoints.emplace_back(has_tls ? tls_scheme : "").append(node);
  }
  if (endpoints.empty()) {
    return raft::unexpected<std::string>("must contain at least one host:port");
  }
  return endpoints;
}

}  // namespace troupe::apps
