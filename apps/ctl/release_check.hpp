// release_check: keeps troupectl away from servers that are older than the previous release, which
// may ignore what a request asks for. Independent of commands, and of how a request is sent.
// Thread-safe. Each endpoint is asked once: before its first write, or after its first read.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "apps/ctl/cluster_client.hpp"

namespace troupe::apps {

class release_check {
 public:
  /// Every release responds to it, without a token and without the Nacos module.
  static http_request request();

  [[nodiscard]] bool has_accepted(const std::string& endpoint) const;
  /// Judges the response to request(). One without a version, such as a proxy's page, is no reason
  /// to reject the endpoint.
  std::optional<failure> judge(const std::string& endpoint, const http_answer& answer);
  /// The reason, if endpoints were rejected and none was accepted.
  [[nodiscard]] std::optional<failure> rejection_of_all() const;

 private:
  mutable std::mutex guard_;
  std::map<std::string, std::optional<failure>> rejections_;  ///< by endpoint; none: accepted
};

}  // namespace troupe::apps
