#include "nacos/operations/naming_catch_up.hpp"

#include <utility>

#include "codec/reply_reasons.hpp"
#include "nacos/state/instance_metadata.hpp"
#include "nacos/state/naming/naming_service_messages.hpp"

namespace troupe::http {

namespace {

constexpr std::chrono::milliseconds optional_timeout{500};
/// After an optional catch-up has failed, no request waits for one during this time.
constexpr std::chrono::seconds optional_pause{3};

}  // namespace

naming_catch_up::naming_catch_up(const view_ptr& view, const naming_services& services,
                                 std::chrono::milliseconds write_timeout)
    : catalogue_(services.catalogue),
      shared_(services.shared),
      required_(view, {instances_group, settings_group, switches_group}),
      for_linearizable_read_(view, {instances_group, settings_group, switches_group,
                                    processors::instance_metadata::group_name}),
      for_write_(view, {instances_group, settings_group}, write_timeout),
      for_write_with_switches_(view, {instances_group, settings_group, switches_group},
                               write_timeout),
      optional_(view, {instances_group, switches_group}, optional_timeout) {}

bool naming_catch_up::is_persistent(const naming::service_key& service) const {
  const auto known = catalogue_->summary_of(service);
  return known && !known->ephemeral;
}

void naming_catch_up::with_peers(const caller& by,
                                 const std::optional<naming::service_key>& service,
                                 const request_step& then) const {
  if (!shared_ || (service && is_persistent(*service))) return then(by);
  shared_->catch_up([by, then](bool is_complete) {
    by.call->post([by, then, is_complete] {
      if (is_complete) return then(by);
      then(intercepted(by, [by](response r) {
        if (r.status / 100 != 4) return by.call->respond(std::move(r));
        by.refuse(not_caught_up("another node has not sent its ephemeral instances"));
      }));
    });
  });
}

void naming_catch_up::require(const caller& by, request_step then,
                              std::optional<naming::service_key> service) {
  const auto& of_groups =
      asks_for_linearizable(by.call->request()) ? for_linearizable_read_ : required_;
  of_groups.require(
      by, [self = shared_from_this(), service = std::move(service),
           then = std::move(then)](const caller& to) { self->with_peers(to, service, then); });
}

void naming_catch_up::before_instance_write(const caller& by, const naming::service_key& service,
                                            request_step then, bool reads_switches) {
  const auto& groups = reads_switches ? for_write_with_switches_ : for_write_;
  groups.attempt(by.call, [self = shared_from_this(), by, service = std::optional(service),
                           then = std::move(then)](const std::optional<catch_up::failure>& failed) {
    if (!failed) return self->with_peers(by, service, then);
    const bool write_would_fail =
        failed->group == instances_group && failed->why.code != error_code::read_timed_out;
    by.refuse(write_would_fail ? instance_group_failure(failed->why) : failed->unavailable());
  });
}

void naming_catch_up::before_first_ephemeral(const caller& by, const naming::service_key& service,
                                             request_step then) {
  using std::chrono::steady_clock;
  if (is_persistent(service)) return require(by, std::move(then), service);
  if (steady_clock::now() < skips_optional_until_.load()) return then(by);
  optional_.attempt(by.call, [self = shared_from_this(), by, service,
                              then = std::move(then)](const auto& failed) {
    if (!failed) return then(by);
    self->skips_optional_until_ = steady_clock::now() + optional_pause;
    self->is_persistent(service) ? self->require(by, then, service) : then(by);
  });
}

refusal instance_group_failure(const error& why) {
  // Nacos reports these rules as unchecked exceptions, whose text carries the code.
  const bool is_rule = codec::reason_of_built_in(why) == error_reason::conflict;
  return is_rule ? invalid(why.message, nacos_code::server_error)
                 : failure_of(why, instances_group);
}

}  // namespace troupe::http
