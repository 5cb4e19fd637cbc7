#include "nacos/operations/naming_operations.hpp"

#include <algorithm>

#include "nacos/operations/instance_ids.hpp"
#include "nacos/state/naming/naming_service_messages.hpp"

namespace troupe::http {

namespace {

std::optional<refusal> refusal_of(std::optional<naming::ephemeral_failure> why,
                                  const naming::service_key& s) {
  if (!why) return std::nullopt;
  if (*why == naming::ephemeral_failure::persistent_service) {
    return invalid(mixing_text(s, true), nacos_code::server_error);
  }
  // A 5xx status makes the client try another node, which may have capacity.
  const auto text = *why == naming::ephemeral_failure::too_many_on_node
                        ? "this node has reached its limit of ephemeral instances"
                        : "service " + s.grouped() + " has " +
                              std::to_string(processors::naming::instances_per_service_max) +
                              " instances, the maximum per service";
  return failure_of({error_code::overloaded, text, {}}, {});
}

/// The result points into `r`.
processors::naming::command instance_command(std::string_view verb, const registration& r,
                                             const processors::naming::stamp& stamp) {
  const auto& h = r.instance;
  processors::naming::command c;
  c.verb = verb;
  c.service = r.service.view();
  c.stamp = stamp;
  c.instance.ip = h.ip;
  c.instance.port = h.port;
  c.instance.cluster = h.cluster;
  c.instance.healthy = h.healthy;
  c.instance.enabled = h.enabled;
  c.instance.weight = h.weight;
  c.instance.instance_id = h.generated_id;
  c.instance.metadata.assign(h.metadata.begin(), h.metadata.end());
  return c;
}

}  // namespace

struct naming_operations::pending_registration {
  registration wanted;
  std::function<void()> then;
  std::chrono::steady_clock::time_point deadline;
};

naming_operations::naming_operations(const view_ptr& view, naming_services services,
                                     const server_options& options,
                                     std::chrono::milliseconds write_timeout)
    : view_(view),
      services_(std::move(services)),
      writes_(view, options),
      write_timeout_(write_timeout),
      catch_up_(std::make_shared<naming_catch_up>(view, services_, write_timeout)) {}

bool naming_operations::is_ephemeral(const naming::service_key& service) const {
  const auto known = services_.catalogue->summary_of(service);
  return known && known->ephemeral;
}

bool naming_operations::is_ephemeral(const registration& r) const {
  return r.ephemeral ? *r.ephemeral : services_.switches->now()->default_instance_ephemeral;
}

void naming_operations::register_instance(const caller& by, registration r,
                                          const std::function<void()>& then) {
  if (!is_ephemeral(r)) return register_persistent(by, std::move(r), then);
  if (is_ephemeral(r.service)) return register_now(by, std::move(r), then, write_timeout_);
  catch_up_->before_first_ephemeral(by, r.service,
                                    [self = shared_from_this(), r, then](const caller& to) {
                                      // Catching up may have changed the default kind.
                                      if (!self->is_ephemeral(r)) {
                                        return self->register_persistent(to, r, then);
                                      }
                                      self->register_now(to, r, then, self->write_timeout_);
                                    });
}

bool naming_operations::can_skip_catch_up(const registration& r) const {
  const auto& h = r.instance;
  // The group checks neither the default kind nor the reuse of an id.
  if (!r.ephemeral.has_value() || needs_generated_id(h)) return false;
  const auto known = services_.catalogue->summary_of(r.service);
  if (!known || known->ephemeral) return false;
  const auto stored = services_.catalogue->find_host(r.service, h.ip, h.port, h.cluster);
  return !stored || stored->healthy == h.healthy;
}

void naming_operations::register_persistent(const caller& by, registration r,
                                            const std::function<void()>& then) {
  const auto p = std::make_shared<pending_registration>(
      pending_registration{std::move(r), then, std::chrono::steady_clock::now() + write_timeout_});
  if (!can_skip_catch_up(p->wanted)) return register_after_catch_up(by, p);
  const auto c = instance_command(processors::naming::verb_try_add, p->wanted, writes_.stamp());
  auto options = with_trace(by.call);
  options.timeout = write_timeout_;
  auto done = [self = shared_from_this(), by, p](result outcome) {
    by.call->post([self, by, p, outcome = std::move(outcome)] {
      if (outcome) return p->then();
      // A rejected entry has changed nothing. After another error, it may still be applied.
      if (outcome.error().code == error_code::refused) return self->register_after_catch_up(by, p);
      by.refuse(instance_group_failure(outcome.error()));
    });
  };
  view_->group(std::string(instances_group))
      .propose(raft::bytes(processors::naming::encode(c)), options, std::move(done));
}

void naming_operations::register_after_catch_up(const caller& by, const pending_ptr& p) {
  catch_up_->before_instance_write(
      by, p->wanted.service,
      [self = shared_from_this(), p](const caller& to) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(
            p->deadline - std::chrono::steady_clock::now());
        if (left.count() <= 0) return to.refuse(not_caught_up("catching up took too long"));
        self->register_now(to, std::move(p->wanted), p->then, left);
      },
      !p->wanted.ephemeral.has_value());
}

void naming_operations::register_now(const caller& by, registration r,
                                     const std::function<void()>& then,
                                     std::chrono::milliseconds timeout) {
  if (is_ephemeral(r)) {
    const auto failed = register_ephemeral(std::move(r));
    return failed ? by.refuse(*failed) : then();
  }
  if (is_ephemeral(r.service)) {
    return by.refuse(invalid(mixing_text(r.service, false), nacos_code::server_error));
  }
  const auto stamp = writes_.stamp();
  r.instance.generated_id = generated_id(r, *services_.catalogue, stamp);
  propose(by, processors::naming::verb_add, r, stamp, then, timeout);
}

std::optional<refusal> naming_operations::register_ephemeral(registration r) {
  r.instance.generated_id = generated_id(r, *services_.catalogue, writes_.stamp());
  return refusal_of(services_.ephemeral->enroll(r.service, std::move(r.instance)), r.service);
}

void naming_operations::publish(const caller& by, const std::string& connection,
                                const naming::service_key& service,
                                std::vector<registration> instances,
                                const std::function<void()>& then) {
  const publication id{connection, service, ++publications_};
  if (instances.empty() || is_ephemeral(service)) {
    return publish_now(by, id, false, std::move(instances), then);
  }
  {
    const std::lock_guard lock(publish_mutex_);
    waiting_.insert(id);
  }
  // Also runs if the catch-up rejects the request.
  const std::shared_ptr<void> cleanup(nullptr, [self = shared_from_this(), id](void*) {
    const std::lock_guard lock(self->publish_mutex_);
    self->waiting_.erase(id);
  });
  catch_up_->before_first_ephemeral(
      by, service,
      [self = shared_from_this(), id, cleanup, instances = std::move(instances),
       then](const caller& to) { self->publish_now(to, id, true, instances, then); });
}

void naming_operations::publish_now(const caller& by, const publication& id, bool has_waited,
                                    std::vector<registration> instances,
                                    const std::function<void()>& then) {
  const auto& [connection, service, number] = id;
  std::vector<naming::host> hosts;
  hosts.reserve(instances.size());
  for (auto& r : instances) {
    r.instance.generated_id = generated_id(r, *services_.catalogue, writes_.stamp());
    hosts.push_back(std::move(r.instance));
  }
  std::unique_lock lock(publish_mutex_);
  if (has_waited && !waiting_.contains(id)) {
    lock.unlock();
    return then();
  }
  const auto failed =
      refusal_of(services_.ephemeral->publish(connection, service, std::move(hosts)), service);
  if (!failed && !waiting_.empty()) {
    waiting_.erase(waiting_.lower_bound({connection, service, 0}), waiting_.lower_bound(id));
  }
  lock.unlock();
  failed ? by.refuse(*failed) : then();
}

void naming_operations::deregister_instance(const caller& by, const registration& r,
                                            const std::function<void()>& then) {
  if (!r.ephemeral.value_or(true)) {
    return propose(by, processors::naming::verb_delete, r, writes_.stamp(), then, write_timeout_);
  }
  const auto withdraw = [own = services_.ephemeral, r] {
    return own->withdraw(r.service, r.instance.ip, r.instance.port);
  };
  const auto done = [self = shared_from_this(), by, r, then](bool was_found, bool is_complete) {
    by.call->post([self, by, r, then, was_found, is_complete] {
      // Only the group knows whether a service that is unknown here is persistent.
      if (was_found || r.ephemeral.has_value() || (is_complete && self->is_ephemeral(r.service))) {
        return then();
      }
      self->propose(by, processors::naming::verb_delete, r, self->writes_.stamp(), then,
                    self->write_timeout_);
    });
  };
  if (!services_.shared) return done(withdraw(), true);
  services_.shared->deregister({r.service, r.instance.address()}, withdraw, done);
}

void naming_operations::propose(const caller& by, std::string_view verb, const registration& r,
                                const processors::naming::stamp& stamp,
                                const std::function<void()>& then,
                                std::chrono::milliseconds timeout) const {
  auto c = instance_command(verb, r, stamp);
  // In a cluster without health checks, the health that the client sends replaces the stored one.
  const auto known = services_.catalogue->summary_of(r.service);
  c.keep_health = !known || !known->is_unchecked(r.instance.cluster);
  propose_options options;
  options.timeout = timeout;
  writes_.propose(
      by.call, instances_group, processors::naming::encode(c), then,
      [format = by.format](const error& why) { return format(instance_group_failure(why)); },
      options);
}

std::string mixing_text(const naming::service_key& s, bool is_persistent) {
  return std::string(processors::naming::broken_rule_start) + " errMsg: Current service " +
         s.grouped() +
         (is_persistent ? " is persistent service, can't register ephemeral instance. "
                        : " is ephemeral service, can't register persistent instance. ");
}

service_names list_service_names(const naming::catalogue& all, const service_request& r,
                                 const naming_page& page) {
  const std::string group(r.group.empty() ? "DEFAULT_GROUP" : r.group);
  const auto keys = all.keys_in(std::string(r.namespace_id.empty() ? "public" : r.namespace_id));
  const auto in_group =
      std::ranges::equal_range(*keys, group, {}, &naming::service_key::service_group);
  service_names out{in_group.size(), {}};
  // Checked first, because the product may overflow.
  if (page.number - 1 > out.count / page.size) return out;
  for (auto i = (page.number - 1) * page.size; i < out.count && page.holds(i); ++i) {
    out.names.push_back(in_group[static_cast<std::ptrdiff_t>(i)].name);
  }
  return out;
}

}  // namespace troupe::http
