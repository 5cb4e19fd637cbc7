// configuration_items: the part of the group nacos_config that keeps configurations and their
// history (nacos/behaviour#configurations); configuration_messages.hpp and
// configuration_queries.hpp say what it understands. Knows nothing of HTTP and of who waits for
// changes.
//
// Each entry carries the time of its proposer and the digest of its content: apply has no clock,
// and believes no digest. A request that the log holds twice is applied once (recent_requests.hpp).
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "nacos/state/configuration/configuration_history.hpp"
#include "nacos/state/configuration/configuration_observer.hpp"
#include "nacos/state/configuration/item_index.hpp"
#include "nacos/state/recent_requests.hpp"
#include "processors/configuration/configuration_part.hpp"

namespace troupe::processors {

/// The same on every node: they are part of what apply does.
struct configuration_limits {
  std::uint64_t items_max = 1'000'000;
  config::history_limits history;
  std::uint64_t requests_remembered = recent_requests::kept_default;
};

class configuration_items final : public configuration_part {
 public:
  explicit configuration_items(std::shared_ptr<config::configuration_observer> told = nullptr,
                               configuration_limits limits = {})
      : told_(std::move(told)), limits_(limits), recent_(limits.requests_remembered) {}

  [[nodiscard]] bool understands(std::string_view verb) const override;
  reply apply(const command& entry, persistence::state_batch& batch) override;
  [[nodiscard]] reply query(std::string_view request,
                            const persistence::state_view& view) const override;
  [[nodiscard]] bool query_may_scan(std::string_view verb) const override;
  void loaded(const persistence::state_view& view) override;
  void committed() override;

 private:
  using news = std::function<void(config::configuration_observer&)>;

  template <class Tell>
  void notify(const Tell& tell);
  template <class Change>
  reply once(const Change& c, persistence::state_batch& batch);
  reply write(const config::publish& c, persistence::state_batch& batch);
  reply publish_over(const std::optional<config::item>& old, const config::publish& c,
                     persistence::state_batch& batch);
  reply write(const config::release& c, persistence::state_batch& batch);
  reply write(const config::release_remove& c, persistence::state_batch& batch);
  reply write(const config::remove& c, persistence::state_batch& batch);
  reply write(const config::remove_matching& c, persistence::state_batch& batch);
  reply write(const config::remove_ids& c, persistence::state_batch& batch);
  reply release_to_some(const config::release& c, const std::optional<config::item>& everybodys,
                        persistence::state_batch& batch);
  bool erase_release(const config::item_key& key, const config::audience& to,
                     persistence::state_batch& batch);
  void erase_releases(const config::item_key& key, persistence::state_batch& batch);
  bool erase(const config::item_key& key, const config::source& by, std::uint64_t now_ms,
             persistence::state_batch& batch);

  std::shared_ptr<config::configuration_observer> told_;
  configuration_limits limits_;
  cached_requests recent_;
  config::item_index index_;
  std::vector<news> fresh_;  ///< of the command in work, which may still be refused
  std::vector<news> news_;   ///< applied, and the observer does not know yet
};

}  // namespace troupe::processors
