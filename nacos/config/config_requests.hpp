// config_requests: one configuration published, removed or read, for whoever asks and however he is
// answered. Refusals and failures are answered here, what succeeded is for the caller to tell.
// nacos-interfaces#configurations, #releases. Knows nothing of routes and of what answers look
// like.
#pragma once

#include <functional>
#include <string_view>

#include "nacos/config/config_centre.hpp"

namespace troupe::http {

constexpr std::string_view config_not_found = "config data not exist";
constexpr std::string_view config_digest_differs = "Cas publish fail, server md5 may have changed.";

/// `then` hears whether it was published; false: another digest stands than the expected one. What
/// does not exist is created, whatever digest is expected: clients expect "0" of what they publish
/// first.
void publish_config(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                    std::function<void(bool published)> then);

/// Also when there was none. With a tag, or as a beta, only what is for some.
void remove_config(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                   std::function<void()> then);

/// What some addresses had instead is theirs no more.
void end_config_beta(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                     std::function<void()> then);

/// What was agreed, or where no leader can be asked what stands here: see
/// config_centre::when_agreed(). Texts are valid during the call.
void find_config(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                 std::function<void(const processors::config::get_reply&, bool is_agreed)> then);

struct read_config {
  processors::config::get_reply found;
  processors::config::audience to;
  bool is_agreed = false;
};

/// The same as whoever asks gets it: what is released to him, else what everybody has. With the
/// parameter `tag`, what is released under it or nothing.
void read_config_of(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                    std::function<void(const read_config&)> then);

/// Who asks for a change: who signed in, else who the request says.
processors::config::source config_source_of(const exchange_ptr& call, const config_parameters& p);

}  // namespace troupe::http
