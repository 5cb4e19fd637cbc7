// config_operations: publishes, removes and reads one configuration, for HTTP and gRPC.
// nacos/behaviour#configurations, #releases. Independent of transports.
#pragma once

#include <functional>
#include <string_view>

#include "http/dialect/nacos_texts.hpp"
#include "nacos/config/config_centre.hpp"
#include "nacos/config/config_requests.hpp"

namespace troupe::http {

constexpr std::string_view config_not_found = "config data not exist";
constexpr std::string_view config_digest_differs = "Cas publish fail, server md5 may have changed.";
static_assert(config_not_found.ends_with(missing_item_mark));
static_assert(config_digest_differs.find(digest_differs_mark) != std::string_view::npos);

/// `then` receives false if the stored digest is not the expected one. A missing configuration is
/// created whatever digest is expected, because clients expect "0" for their first publication.
void publish_config(config_centre& centre, const caller& by, const publish_request& r,
                    std::function<void(bool published)> then);

/// Also succeeds if there is nothing to remove.
void remove_config(config_centre& centre, const caller& by, const remove_request& r,
                   std::function<void()> then);

/// Likewise, but `then` receives false if the configuration exists with another digest.
void remove_matching_config(config_centre& centre, const caller& by, const remove_request& r,
                            std::string_view expected_md5,
                            const std::function<void(bool removed)>& then);

/// Texts are valid only during the callback.
struct read_config {
  processors::config::get_reply found;
  processors::config::audience to;
  bool is_agreed = false;           ///< false: a local read, which may be stale
  std::string_view content_json{};  ///< the content as a JSON string, if it is cached; else empty
};

/// Reads the configuration itself, ignoring gray releases.
void find_config(config_centre& centre, const caller& by, const read_request& r,
                 std::function<void(const read_config&)> then);

/// Reads the gray release that applies to the reader, or else the configuration itself. A cached
/// configuration is returned after a read barrier, so it is as fresh as one from the group.
void read_config_of(config_centre& centre, const caller& by, const read_request& r,
                    std::function<void(const read_config&)> then);

/// The author of a change: the signed-in user, or else `claimed_user`.
processors::config::source config_source_of(const exchange& call, std::string_view claimed_user);

/// Changes the description and tags in `r` and keeps everything else. Calls `then` with false if
/// the configuration changed in the meantime; rejects the request if it does not exist.
void describe_config(config_centre& centre, const caller& by, const publish_request& r,
                     std::function<void(bool changed)> then);

}  // namespace troupe::http
