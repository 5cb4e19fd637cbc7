#include "apps/ctl/release_check.hpp"

#include <nlohmann/json.hpp>
#include <sstream>
#include <utility>

#include "codec/bounded_json.hpp"

namespace troupe::apps {
namespace {

/// The release that has codec::oldest_live_level. Each release raises both.
constexpr const char* oldest_server_release = "0.6.0";

/// The first two numbers of "1.2.3".
std::optional<std::pair<int, int>> release_numbers(const std::string& version) {
  std::istringstream text(version);
  std::pair<int, int> numbers;
  char dot = 0;
  if (text >> numbers.first >> dot >> numbers.second) return numbers;
  return std::nullopt;
}

}  // namespace

http_request release_check::request() {
  return {"GET", "/nacos/v1/console/server/state", {}, {}};
}

bool release_check::has_accepted(const std::string& endpoint) const {
  const std::lock_guard lock(guard_);
  const auto found = rejections_.find(endpoint);
  return found != rejections_.end() && !found->second;
}

std::optional<failure> release_check::judge(const std::string& endpoint,
                                            const http_answer& answer) {
  if (answer.status >= 500) return std::nullopt;  // the next request asks again
  const auto state = read_json<nlohmann::json>(answer.body).value;
  const auto field = state.find("troupe_version");
  const auto version = field != state.end() && field->is_string() ? field->get<std::string>() : "";
  const auto numbers = release_numbers(version);
  std::optional<failure> rejection;
  if (numbers && numbers < release_numbers(oldest_server_release)) {
    rejection = failure{exit_refused,
                        endpoint + " runs Troupe " + version + ", but this troupectl needs " +
                            oldest_server_release +
                            " or later; upgrade the cluster, or use the troupectl of its release"};
  }
  const std::lock_guard lock(guard_);
  return rejections_[endpoint] = rejection;
}

std::optional<failure> release_check::rejection_of_all() const {
  const std::lock_guard lock(guard_);
  for (const auto& [endpoint, rejection] : rejections_) {
    if (!rejection) return std::nullopt;
  }
  return rejections_.empty() ? std::nullopt : rejections_.begin()->second;
}

}  // namespace troupe::apps
