// ephemeral_instances: the instances that live as long as their clients, and that registered at
// this node: as long as these give signs of life (nacos/behaviour#beats), or as their connection
// stands. Who is due, who turns unhealthy, who is gone. Knows nothing of other nodes, groups,
// sockets and HTTP.
//
// An address is shown once, however many publish it: a client that connects anew does so before its
// old connection is given up. The latest registration counts, and one that has missed its beats
// only where there is no other.
//
// From any thread; waits for nothing. An instance is looked at when it is due, not with each beat:
// a beat costs a look-up. Bounds: instances_max on the node, instances_per_service_max a service;
// beyond them registrations are refused.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "nacos/naming/beat_times.hpp"
#include "nacos/naming/catalogue.hpp"
#include "nacos/naming/ephemeral_display.hpp"

namespace troupe::naming {

/// Why an ephemeral instance is not registered or changed.
enum class ephemeral_failure : std::uint8_t {
  persistent_service,   ///< nacos/behaviour#kinds
  too_many_in_service,  ///< instances_per_service_max
  too_many_on_node,     ///< ephemeral_instances::options::instances_max
};

enum class beat_outcome : std::uint8_t {
  alive,
  unknown,             ///< has to register again
  persistent_service,  ///< no beats are expected here. nacos/behaviour#kinds
};

struct beat_answer {
  beat_outcome outcome = beat_outcome::unknown;
  /// The instance's own interval, when its metadata has one.
  std::optional<std::uint64_t> interval_ms;
};

class ephemeral_instances {
 public:
  /// Milliseconds that only rise, from any beginning.
  using clock = std::function<std::uint64_t()>;

  struct options {
    std::size_t instances_max = 200'000;
    /// What the node slept through (stopped, suspended) does not count against clients: nobody
    /// could beat. Time advances by at most so much between two calls.
    std::uint64_t gap_ms_max = 5'000;
  };

  /// `display` shows in that catalogue; null: only what is registered here.
  ephemeral_instances(std::shared_ptr<catalogue> shown, clock now, options limits,
                      std::shared_ptr<ephemeral_display> display = nullptr);
  ephemeral_instances(std::shared_ptr<catalogue> shown, clock now)
      : ephemeral_instances(std::move(shown), std::move(now), options()) {}

  /// Registers `h`, or replaces what its address has registered in the service.
  std::optional<ephemeral_failure> enroll(const service_key& service, host h);
  /// False when there was none. One that was registered at another node goes there, soon.
  bool withdraw(const service_key& service, const std::string& ip, std::uint16_t port);
  /// Registers what `connection` says to have in the service, in place of all that it had there;
  /// refused as a whole. No beats are expected: see end().
  std::optional<ephemeral_failure> publish(const std::string& connection,
                                           const service_key& service, std::vector<host> hosts);
  /// Addresses by service.
  [[nodiscard]] std::map<service_key, std::vector<std::string>> published_by(
      const std::string& connection) const;
  /// What the connection published stays, until another one publishes the same address, or end().
  void leave(const std::string& connection);
  /// Takes away what an ended connection published, a portion; true when there is more. It stays
  /// when the node stops: the client is on its way to another one. A node that has stood still
  /// leaves it to check(), until it has heard the others.
  bool end(const std::string& connection);
  /// Connections with an address that another one has registered or given up since the last call,
  /// here or at another node. Their client has probably moved, and they are dead.
  std::set<std::string> take_doubted();
  /// A sign of life; also of what was registered at another node.
  beat_answer beat(const service_key& service, const std::string& ip, std::uint16_t port);
  /// Another node heard the client of something that is registered here. A deregistration spares
  /// a registration from after `until_us`.
  void visited_elsewhere(const service_key& service, const std::string& address, bool deregisters,
                         std::uint64_t until_us);

  /// Turns unhealthy or removes whoever is due. To be called every second or so.
  void check();
  /// The same for some of them; true when more may be due. For threads that have more to do.
  bool check_some();

  [[nodiscard]] std::size_t size() const;

 private:
  struct entry;
  using deadlines = std::multimap<std::uint64_t, entry*>;
  using entries = std::map<std::string, entry, std::less<>>;  ///< by address, "ip:port"

  /// By a connection.
  struct publication {
    std::string connection;
    std::uint64_t registered_us = 0;  ///< rises with each registration
    host_ptr published;
  };

  struct entry {
    const service_key* service = nullptr;
    const std::string* address = nullptr;
    host_ptr registered;                    ///< by a client that beats
    std::uint64_t registered_us = 0;        ///< of that registration
    std::vector<publication> publications;  ///< oldest first
    std::uint64_t beaten_ms = 0;
    std::uint64_t unhealthy_after_ms = 0;
    std::uint64_t removed_after_ms = 0;
    deadlines::iterator due;

    /// Whose registration counts; null: gone.
    [[nodiscard]] const host_ptr& current() const;
    [[nodiscard]] std::uint64_t due_ms() const;
  };
  /// What a connection has published: addresses by service.
  using published = std::unordered_map<service_key, std::vector<std::string>, service_key_hash>;

  std::uint64_t advance();
  std::uint64_t next_registration();
  beat_answer hear(const service_key& service, const std::string& address, std::uint64_t now);
  std::optional<ephemeral_failure> enroll(const service_key& service, const std::string& address,
                                          host h, std::uint64_t now);
  entry* find(const service_key& service, std::string_view address);
  entry& insert(const service_key& service, const std::string& address);
  void drop(entry& e);
  void rearm(entry& e, std::uint64_t due_ms);
  /// Operators may have laid other ones over what was registered.
  beat_times learn_times(entry& e) const;
  /// Lets users see the entry as it is now. Drops it when the service is persistent by now.
  std::optional<ephemeral_failure> show(entry& e);
  bool take_away(const std::string& connection);
  void judge(entry& e);
  void doubt_publisher(const entry& e);
  /// A registration has gone: shows the one that counts now, if there is any.
  void settle(entry& e);
  std::optional<ephemeral_failure> refusal_of(const service_key& service,
                                              const std::map<std::string, host>& wanted);
  std::optional<ephemeral_failure> hold(const std::string& connection, const service_key& service,
                                        const std::string& address, host h);
  void release(const std::string& connection, const service_key& service,
               const std::string& address);

  const std::shared_ptr<catalogue> catalogue_;
  const std::shared_ptr<ephemeral_display> display_;
  const clock clock_;
  const options options_;

  mutable std::mutex mutex_;  ///< taken before those of the display and the catalogue
  std::unordered_map<service_key, entries, service_key_hash> services_;
  std::unordered_map<std::string, published> connections_;
  std::set<std::string, std::less<>> left_;  ///< of these
  std::set<std::string> ended_;              ///< of these, while the node was waking
  std::set<std::string> doubted_;            ///< of these
  std::uint64_t registered_us_ = 0;          ///< of the last registration
  deadlines deadlines_;                      ///< one an entry
  std::uint64_t clock_ms_;
  std::uint64_t time_ms_ = 0;
};

}  // namespace troupe::naming
