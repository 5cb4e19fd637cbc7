// config_table: which configurations stand on this node, by their digests: what long polls are
// compared with. Fed by the processor of the group nacos_config, whose changes also invalidate
// the cache of contents. Knows nothing of HTTP and who waits.
//
// From any thread. A configuration costs its names, 16 bytes of digest, and about 90 bytes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "nacos/config/config_cache.hpp"
#include "nacos/state/configuration/configuration_observer.hpp"

namespace troupe::http {

/// Tenant, group and data id of a configuration, each but the last behind a NUL byte.
std::string config_key(const processors::config::item_key& key);
processors::config::item_key config_names(std::string_view key);

class config_table final : public processors::config::configuration_observer {
 public:
  /// Of what this reader gets, as releases may be for some alone. Empty: there is no such
  /// configuration for him.
  [[nodiscard]] std::string md5(std::string_view key,
                                const processors::config::config_reader& who = {}) const;
  /// The name of the release that he gets in place of everybody's; empty: none.
  [[nodiscard]] std::string release_for(std::string_view key,
                                        const processors::config::config_reader& who) const;
  [[nodiscard]] bool has_releases(std::string_view key) const;
  [[nodiscard]] config_cache& cache() const { return cache_; }
  [[nodiscard]] std::size_t size() const;
  /// How many there are in a namespace.
  [[nodiscard]] std::size_t size(std::string_view tenant) const;
  /// The processor has told its whole state at least once: before, nothing says what stands.
  [[nodiscard]] bool is_loaded() const;

  /// Keys of a namespace, in any order. Looks at all there are, and lets others have the lock
  /// between portions: whoever comes or goes meanwhile may be missed.
  [[nodiscard]] std::vector<std::string> keys(std::string_view tenant) const;

  using changed_keys = std::vector<std::string>;
  /// `changed` hears the keys of configurations whose digest is another one now, after that has
  /// become visible here. Called on the processor's thread, and must return at once. Who is told
  /// stays so: whoever may end before this table must bear it.
  void watch(std::function<void(const changed_keys&)> changed);

  // configuration_observer
  void items_begin() override;
  void item_put(const processors::config::item_key& key, std::string_view md5) override;
  void item_erased(const processors::config::item_key& key) override;
  void release_put(const processors::config::item_key& key, const processors::config::audience& to,
                   std::string_view md5) override;
  void release_erased(const processors::config::item_key& key,
                      const processors::config::audience& to) override;
  void items_loaded() override;
  void committed() override;

 private:
  using digest = std::array<std::uint8_t, 16>;
  struct key_hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view s) const { return std::hash<std::string_view>{}(s); }
  };
  using digests = std::unordered_map<std::string, digest, key_hash, std::equal_to<>>;

  struct release {
    processors::config::audience_kind kind;
    std::string who;
    digest md5;
    [[nodiscard]] processors::config::audience to() const { return {kind, who}; }
    friend bool operator==(const release&, const release&) = default;
  };
  /// Of one configuration by name, in which order they count.
  using releases = std::map<std::string, release>;
  using all_releases = std::unordered_map<std::string, releases, key_hash, std::equal_to<>>;

  static digest parse(std::string_view md5);
  static std::string text_of(const digest& d);
  /// With the lock held. Null: everybody's counts.
  [[nodiscard]] const std::pair<const std::string, release>* find_release(
      std::string_view key, const processors::config::config_reader& who) const;
  void count(std::string_view key, int change);
  void tell(const changed_keys& keys);

  mutable config_cache cache_;
  mutable std::mutex mutex_;
  digests standing_;
  all_releases released_;  ///< of few configurations
  std::map<std::string, std::size_t, std::less<>> in_tenant_;
  bool loaded_ = false;
  std::vector<std::function<void(const changed_keys&)>> watchers_;
  // The processor's thread alone:
  bool loading_ = false;
  digests arriving_;
  all_releases arriving_releases_;
  changed_keys news_;
};

}  // namespace troupe::http
