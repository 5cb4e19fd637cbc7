// naming_catch_up: brings the catalogue up to date before a request is decided by it: first with
// the naming groups, and then, unless the service is persistent, with the ephemeral instances of
// the peers. nacos/behaviour#order-of-requests. Independent of what is decided.
//
// These requests catch up:
//   - updating an instance, its health, a cluster or a service: always
//   - registering a persistent instance, and creating or deleting a service: always, within the
//     write's own timeout, unless the registration can be a TRY_ADD; see naming_operations
//   - reading one instance or service: before a 4xx that reports it as missing
//   - an ephemeral registration or a heartbeat: before the 400 for a persistent service
//   - the first ephemeral registration in a service, or one with PUT: for at most 500 ms
//   - a deregistration over HTTP: it responds when the owners have removed exactly the
//     registrations that it found. A node that is slow or down receives it later, with its time,
//     and removes only a registration from before that time.
// Lists, and other heartbeats and ephemeral registrations, never do.
//
// A single slow peer must not stop writes, so after 1 s the request continues, but a 4xx becomes
// 503. A peer is left out once a request to it has failed, which takes at most 4 s.
//
// Thread-safe. All functions continue on the caller's strand.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>

#include "nacos/operations/catch_up.hpp"
#include "nacos/operations/naming_services.hpp"

namespace troupe::http {

class naming_catch_up : public std::enable_shared_from_this<naming_catch_up> {
 public:
  naming_catch_up(const view_ptr& view, const naming_services& services,
                  std::chrono::milliseconds write_timeout = propose_options{}.timeout);

  /// Continues, or responds with 503. `service` is the one that the request is about, if known.
  void require(const caller& by, request_step then,
               std::optional<naming::service_key> service = {});
  /// The same before a write to the instance group. It waits as long for a leader as the write
  /// would, and reports an error of that group as the write would.
  void before_instance_write(const caller& by, const naming::service_key& service,
                             request_step then, bool reads_switches = false);
  /// Before an ephemeral registration in a service that is not ephemeral here. A rejection needs a
  /// catch-up. An unknown service gets one if possible, because registering needs no leader.
  void before_first_ephemeral(const caller& by, const naming::service_key& service,
                              request_step then);

 private:
  [[nodiscard]] bool is_persistent(const naming::service_key& service) const;
  void with_peers(const caller& by, const std::optional<naming::service_key>& service,
                  const request_step& then) const;

  const std::shared_ptr<const naming::catalogue> catalogue_;
  const std::shared_ptr<naming::shared_instances> shared_;
  const catch_up required_;
  const catch_up for_linearizable_read_;
  const catch_up for_write_;
  const catch_up for_write_with_switches_;
  const catch_up optional_;
  std::atomic<std::chrono::steady_clock::time_point> skips_optional_until_{};
};

using naming_catch_up_ptr = std::shared_ptr<naming_catch_up>;

/// The response to an error of the instance group.
refusal instance_group_failure(const error& why);

}  // namespace troupe::http
