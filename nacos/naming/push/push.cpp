#include "nacos/naming/push/push.hpp"

#include "actors/system_clock.hpp"
#include "nacos/naming/lasting_actor.hpp"
#include "nacos/naming/push/push_packet.hpp"
#include "nacos/naming/push/pusher_actor.hpp"

namespace troupe::naming {

class push::inside {
 public:
  inside(caf::actor_system& system, push_options options)
      : options_(std::move(options)),
        table_(std::make_shared<subscriber_table>(options_.limits)),
        actor_(std::make_shared<lasting_actor<pusher_actor>>("pusher", [this, &system] {
          return spawn_pusher(system, options_, table_, changed_);
        })) {
    if (!options_.now) options_.now = [] { return actors::clock::now(); };
    if (!options_.now_ns) {
      options_.now_ns = [] {
        return static_cast<std::int64_t>(system_now<std::chrono::nanoseconds>());
      };
    }
    table_->use(options_.switches);
    options_.services->watch(
        [weak = std::weak_ptr(actor_), table = table_, changed = changed_](const service_key& key) {
          if (!table->is_watched(key) || !changed->add(key)) return;
          if (const auto actor = weak.lock()) actor->tell(look_again{});
        });
    actor_->start();
  }

  subscription_outcome subscribe(const service_key& key, const subscriber& who) {
    const auto done = table_->subscribe(key, who, options_.now());
    // From now on somebody has to be forgotten some time.
    if (done.first) actor_->tell(look_again{});
    return done.outcome;
  }

  void heard(const push_socket::endpoint& from, std::string_view datagram) {
    if (const auto reference = parse_push_ack(datagram)) {
      table_->acked(from, *reference, options_.now());
    }
  }

  void stop() { actor_->stop(); }

  [[nodiscard]] subscriber_table& table() const { return *table_; }

 private:
  push_options options_;
  std::shared_ptr<subscriber_table> table_;
  std::shared_ptr<changed_services> changed_ = std::make_shared<changed_services>();
  /// When it ends, what was about to be pushed is lost: the clients poll.
  std::shared_ptr<lasting_actor<pusher_actor>> actor_;
};

push::push(caf::actor_system& system, push_options options)
    : inside_(std::make_unique<inside>(system, std::move(options))) {}

push::~push() {
  stop();
}

subscription_outcome push::subscribe(const service_key& key, const subscriber& who) {
  return inside_->subscribe(key, who);
}

std::vector<subscriber> push::subscribers(const service_key& key) const {
  return inside_->table().subscribers(key);
}

std::vector<service_key> push::subscribed_by(std::string_view client) const {
  return inside_->table().subscribed_by(client);
}

std::vector<std::string> push::subscribed_clients() const {
  return inside_->table().clients();
}

push_counts push::counts() const {
  return inside_->table().counts();
}

void push::heard(const push_socket::endpoint& from, std::string_view datagram) {
  inside_->heard(from, datagram);
}

void push::use(const push_switches& switches) {
  inside_->table().use(switches);
}

void push::stop() {
  inside_->stop();
}

}  // namespace troupe::naming
