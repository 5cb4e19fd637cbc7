#include "durable/testing/simulated_driver.hpp"

#include <utility>

#include "durable/testing/simulated_cluster.hpp"

namespace troupe::durable {

simulated_driver::simulated_driver(simulated_cluster& cluster, simulated_member& member,
                                   std::shared_ptr<const app_definition> app)
    : cluster_(cluster),
      member_(member),
      app_(std::move(app)),
      driver_(app_, {cluster.origin(), cluster.effects().slots_of(member.id()),
                     [this] { later({}, [](simulated_driver& /*woken*/) {}); }}) {}

std::uint64_t simulated_driver::step(const shard_status& status, std::uint64_t now_ms) {
  driver_.set_active_version(cluster_.active_version());
  driver_.observe(status);
  auto out = driver_.take_output(now_ms);
  for (auto& request : out.requests) submit(std::move(request));
  for (auto& effect : out.attempts) start(std::move(effect));
  return out.wake_ms;
}

void simulated_driver::later(std::chrono::milliseconds delay,
                             std::function<void(simulated_driver&)> input) {
  cluster_.events().after(delay, [weak = weak_from_this(), input = std::move(input)] {
    const auto self = weak.lock();
    if (!self) return;
    input(*self);
    self->member_.wake();
  });
}

void simulated_driver::submit(driver_request request) {
  auto& events = cluster_.events();
  const auto stream = random_stream::of_driver(member_.shard());
  const auto to = request.to_shard.value_or(member_.shard());
  const bool delivers = request.to_shard || operation_of(request.bytes) == operation::deliver;
  if (const auto* hooks = cluster_.hooks(); hooks && delivers && hooks->stall_of(to).count() > 0) {
    return events.after_elapsed(hooks->stall_of(to), [weak = weak_from_this(), request] {
      if (const auto self = weak.lock()) self->submit(request);
    });
  }
  const raft::bytes bytes(std::move(request.bytes));
  if (!request.is_query && cluster_.repeats() && events.one_in(stream, 16)) {
    // Like a deposed leader whose proposal is forwarded to its successor.
    events.after(events.random_delay(stream, 3000), [&cluster = cluster_, bytes, to] {
      const auto same_tenant = cluster.group(to).sibling(cluster.directory().at(to).address());
      same_tenant.propose(bytes, {}, [](const result&) {});
    });
  }
  const completion done = [weak = weak_from_this(), id = request.id](result r) {
    const auto self = weak.lock();
    if (!self) return;
    self->later({}, [id, r = std::move(r)](simulated_driver& d) { d.driver_.completed(id, r); });
  };
  // The delay also keeps a driver that is always busy from stopping virtual time.
  later(std::chrono::milliseconds{1}, [bytes, done, to, is_query = request.is_query](auto& d) {
    if (is_query) {
      d.member_.query(bytes, {.consistency = consistency::local}, done);
    } else if (to != d.member_.shard()) {
      d.cluster_.group(to, d.member_.id())
          .propose(bytes, {.timeout = std::chrono::seconds{3}, .expected_term = {}}, done);
    } else {
      d.member_.submit({.data = bytes}, done);
    }
  });
}

void simulated_driver::start(effect_attempt effect) {
  slots_[effect.id] = std::move(effect.slot);
  if (auto* const hooks = cluster_.hooks()) {
    auto done = [weak = weak_from_this(), id = effect.id](attempt_result finished) {
      const auto self = weak.lock();
      if (!self) return;
      self->finish(id, std::move(finished));
      self->member_.wake();
    };
    return hooks->attempt(cluster_, app_, std::move(effect), std::move(done));
  }
  later(cluster_.events().random_delay({}, 20), [effect = std::move(effect)](simulated_driver& d) {
    auto& cluster = d.cluster_;
    auto ran = cluster.effects().run(*d.app_, effect, cluster.now());
    const auto* const defined = d.app_->find_effect(effect.name);
    const bool may_repeat = defined == nullptr || !defined->options.at_most_once;
    if (cluster.repeats() && may_repeat && cluster.events().one_in({}, 8)) {
      ran = cluster.effects().run(*d.app_, effect, cluster.now());
    }
    if (!ran) cluster.fail(ran.error().message);
    d.later(cluster.events().random_delay({}, 20),
            [id = effect.id, finished = *std::move(ran)](simulated_driver& same) {
              same.finish(id, finished);
            });
  });
}

void simulated_driver::finish(std::uint64_t effect_id, attempt_result outcome) {
  slots_.erase(effect_id);
  driver_.attempt_finished(effect_id, std::move(outcome));
}

}  // namespace troupe::durable
