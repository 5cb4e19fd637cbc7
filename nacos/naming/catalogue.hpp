// catalogue: all services as this node knows them: what the naming groups have committed, joined,
// and the ephemeral instances that it is shown. Reads wait for nothing and work without a leader
// (nacos/behaviour#local-reads). Knows nothing of how changes are agreed on, of probes and of
// HTTP.
//
// From any thread. A change costs one host, a read of a service that changed one pointer a host.
// What walks over all services says so: it takes long with a million instances, and is not for
// threads that serve sockets. It lets others have the lock between portions.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "nacos/naming/service.hpp"
#include "nacos/naming/snapshot_index.hpp"
#include "nacos/state/naming/naming_observer.hpp"

namespace troupe::naming {

/// Why an ephemeral registration is refused.
enum class ephemeral_refusal : std::uint8_t {
  persistent_service,  ///< the service exists as a persistent one. nacos/behaviour#kinds
  too_many,            ///< the service has instances_per_service_max instances
};

struct catalogue_counts {
  std::size_t services = 0;
  std::size_t instances = 0;
  std::size_t ephemeral_instances = 0;
};

/// What nobody may need any more. nacos/behaviour#leftovers.
struct catalogue_leftovers {
  struct service {
    service_key key;
    std::uint64_t changed_ms = 0;
  };
  struct overlay {
    service_key service;
    std::string tag;
    friend auto operator<=>(const overlay&, const overlay&) = default;
  };
  /// Agreed services without instances that no user created and for which none set anything.
  std::vector<service> services;
  /// Services that have settings and do not exist, but for settings of ephemeral ones.
  std::vector<service_key> settings;
  std::vector<overlay> overlays;  ///< without their instance
};

class catalogue final : public processors::naming::naming_observer {
 public:
  catalogue();
  ~catalogue() override;

  /// Null when unknown: nobody registered and nobody created it.
  [[nodiscard]] service_ptr find(const service_key& key) const;
  /// Nothing when unknown. Writes use this instead of find(), whose cost grows with the service.
  [[nodiscard]] std::optional<service_summary> summary_of(const service_key& key) const;
  /// The host with this address and cluster, as users see it; null if there is none.
  [[nodiscard]] host_ptr find_host(const service_key& key, std::string_view ip, std::uint16_t port,
                                   std::string_view cluster) const;
  /// What a client (see host::client) publishes there, as users see it; null when it does not.
  [[nodiscard]] host_ptr find_host(const service_key& key, std::string_view client) const;
  /// What an answer or a push about `shown`, which find() gave, is stamped with: `now_ms` or later,
  /// and later than whatever showed the service otherwise: clients drop what is not newer
  /// (nacos/behaviour#clients).
  [[nodiscard]] std::uint64_t reference_time(const service_key& key, const service_ptr& shown,
                                             std::uint64_t now_ms) const;
  using stamped = stamped_service;
  /// Both in one step: of two answers the one with the later stamp shows nothing older. Takes the
  /// catalogue's lock only for an unknown service, and once after each change.
  [[nodiscard]] stamped find_stamped(const service_key& key, std::uint64_t now_ms) const;
  /// Calls `visit` for each service of a namespace, by service group and name, until it says false.
  void each(std::string_view namespace_id,
            const std::function<bool(const service_ptr&)>& visit) const;
  using key_list = std::shared_ptr<const std::vector<service_key>>;
  /// The services of a namespace, sorted. Visits them only after one was created or removed.
  [[nodiscard]] key_list keys_in(const std::string& namespace_id) const;
  /// The next services in order, of all namespaces, at most `most`: for who looks at all of them
  /// and lets others have their turn between. Begins with {}.
  [[nodiscard]] std::vector<service_key> keys_after(const service_key& last,
                                                    std::size_t most) const;
  [[nodiscard]] catalogue_counts counts() const;
  /// The services in which `client` (see host::client) publishes an instance, sorted. Looks at
  /// every service, as the next two do.
  [[nodiscard]] std::vector<service_key> published_by(std::string_view client) const;
  /// Every client that publishes something, sorted.
  [[nodiscard]] std::vector<std::string> clients() const;
  [[nodiscard]] catalogue_leftovers leftovers() const;
  /// All three naming groups have told their whole state at least once, and so have the other nodes
  /// what is ephemeral, where that is expected.
  [[nodiscard]] bool is_loaded() const;
  /// This node leads the group of the instances: it probes them.
  [[nodiscard]] bool leads() const { return leads_; }

  /// Why `client` cannot register there; nothing when it can.
  [[nodiscard]] std::optional<ephemeral_refusal> refusal_of(const service_key& key,
                                                            std::string_view client) const;
  /// Registers or replaces what `h.client()` publishes in the service. Nothing has changed when it
  /// is the same.
  std::optional<ephemeral_refusal> put_ephemeral(const service_key& key, host h);
  /// Likewise without a limit, because the owner has checked it; a null `h` erases. Does nothing in
  /// a persistent service. Watchers are notified by the next committed().
  void show_ephemeral(const service_key& key, const std::string& client, host_ptr h);
  /// False when there was none.
  bool erase_ephemeral(const service_key& key, std::string_view client);

  /// The ephemeral instances of other nodes are shown, too: it is not loaded without them.
  void expect_copies() { expected_ |= copies_of_others; }
  void copies_loaded() { loaded_ |= copies_of_others; }
  /// Answers and pushes are stamped by this clock, too: see reference_time. Call before anything
  /// else. It must not wait.
  void stamp_by(std::function<std::uint64_t()> now_ms) { now_ms_ = std::move(now_ms); }

  /// `changed` is called after each change of a service has become visible, on the thread that
  /// changed it, and must return at once; while a group tells its whole state, only behind that,
  /// and on its thread. Call before anything changes.
  void watch(std::function<void(const service_key&)> changed);
  /// Likewise when this node begins or ceases to lead the group of the instances.
  void watch_leadership(std::function<void(bool)> changed);

  // naming_observer
  void instances_begin() override;
  void service_put(const processors::naming::service& s,
                   const processors::naming::service_record& record) override;
  void service_erased(const processors::naming::service& s) override;
  void instance_put(const processors::naming::service& s,
                    const processors::naming::instance& i) override;
  void instance_erased(const processors::naming::service& s, std::string_view client) override;
  void instances_loaded() override;
  void leading(bool leads) override;
  void settings_begin() override;
  void settings_put(const processors::naming::service& s,
                    const processors::naming::service_settings& settings) override;
  void settings_erased(const processors::naming::service& s) override;
  void settings_loaded() override;
  void overlays_begin() override;
  void overlay_put(const processors::naming::service& s, std::string_view tag,
                   const processors::naming::instance_overlay& overlay) override;
  void overlay_erased(const processors::naming::service& s, std::string_view tag) override;
  void overlays_loaded() override;
  void committed() override;

 private:
  struct slot;
  class change;
  enum told_group : unsigned {
    instances_group = 1,
    settings_group = 2,
    overlays_group = 4,
    copies_of_others = 8,
  };
  using processors_service = processors::naming::service;

  /// Lays the operators' overlay over what was registered.
  static host_ptr shown_of(const slot& in, const host_ptr& registered);
  static service_ptr snapshot_of(const slot& s);
  // Under the lock:
  [[nodiscard]] slot* slot_of(const service_key& key) const;
  [[nodiscard]] service_ptr find_locked(const service_key& key) const;
  [[nodiscard]] std::uint64_t stamp_locked(const service_key& key, const service_ptr& shown,
                                           std::uint64_t now_ms) const;
  void unindex(slot& s) const;
  static void add_leftovers(const slot& s, catalogue_leftovers& to);
  void put_host(change& in, const std::string& client, host_ptr registered);
  static std::optional<ephemeral_refusal> refusal_of(const slot& s, std::string_view client,
                                                     std::size_t instances_max);
  std::optional<ephemeral_refusal> put_ephemeral(const service_key& key, const std::string& client,
                                                 host_ptr h, std::size_t instances_max);
  bool erase_if_ephemeral(const service_key& key, std::string_view client);
  bool erase_host(change& in, std::string_view client);
  /// The overlay of `tag` is another one now, or gone.
  static void show_again(change& in, std::string_view tag);
  /// Calls `look` with each slot under the lock; others may change the slots between two of them.
  template <class Look>
  void each_slot(const Look& look) const;
  void tell(const std::set<service_key>& changed) const;
  void begin_telling(told_group group, std::uint64_t& told);
  void end_telling(told_group group);

  /// Not shared by readers: a lock that prefers them would let them keep the processors out.
  mutable std::mutex mutex_;
  std::map<service_key, std::unique_ptr<slot>> slots_;
  /// The same slots, for look-ups. A key refers to that of its slot.
  std::unordered_map<std::reference_wrapper<const service_key>, slot*, service_key_hash,
                     std::equal_to<service_key>>  // NOLINT(modernize-use-transparent-functors)
      index_;
  /// The results of keys_in() that are not empty: at most one key per service.
  mutable std::map<std::string, key_list> keys_;
  std::uint64_t keys_revision_ = 0;  ///< rises when a service is created or removed
  mutable snapshot_index listed_;
  catalogue_counts counts_;
  std::uint64_t revision_ = 0;
  /// What services that are not here were last stamped with.
  mutable std::uint64_t floor_ms_ = 0;
  /// Counts the _begin of each group; what carries an older one was not told again.
  std::uint64_t instances_told_ = 0;
  std::uint64_t settings_told_ = 0;
  std::uint64_t overlays_told_ = 0;
  unsigned telling_ = 0;             ///< the groups between their _begin and their _loaded
  std::atomic<unsigned> loaded_{0};  ///< the groups that have told their whole state
  std::atomic<unsigned> expected_{instances_group | settings_group | overlays_group};
  std::atomic<bool> leads_{false};

  std::function<std::uint64_t()> now_ms_ = [] { return 0; };
  std::set<service_key> changed_;  ///< since watchers were told
  std::vector<std::function<void(const service_key&)>> watchers_;
  std::vector<std::function<void(bool)>> leadership_watchers_;
};

}  // namespace troupe::naming
