#include "nacos/module/instance_sharing.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <random>

#include "actors/system_clock.hpp"
#include "nacos/naming/copies/copies_codec.hpp"
#include "nacos/operations/naming_services.hpp"
#include "node/node_internals.hpp"

namespace troupe::apps {

namespace {

constexpr std::chrono::milliseconds share_tick{50};
constexpr std::chrono::milliseconds save_tick{1'000};
/// Responses arrive within a second.
constexpr std::chrono::milliseconds share_timeout{4'000};

std::uint64_t steady_now_us() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(now).count());
}

std::uint64_t any_number() {
  std::random_device chance;
  constexpr unsigned half = 32;
  return (std::uint64_t{chance()} << half) | chance();
}

}  // namespace

std::shared_ptr<naming::shared_instances> shared_instances_of(
    const std::shared_ptr<node>& on, const std::shared_ptr<naming::catalogue>& shown,
    raft::node_id self, std::chrono::milliseconds grace) {
  const auto others = on->inside().others;
  naming::shared_instances_options o;
  o.copies.self = {self, any_number()};
  o.copies.grace_ms = static_cast<std::uint64_t>(grace.count());
  o.wall_ms = system_now_ms;
  o.steady_us = steady_now_us;
  o.others = [others] {
    std::vector<raft::node_id> all;
    for (const auto& other : others->others()) all.push_back(other.node);
    return all;
  };
  o.ask = [others](raft::node_id to, raft::bytes question, completion done) {
    others->ask(to, naming::copies_part, std::move(question), share_timeout, std::move(done));
  };
  o.after = [&io = on->io()](std::uint64_t delay_ms, std::function<void()> work) {
    if (delay_ms == 0) {
      boost::asio::post(io, std::move(work));
      return;
    }
    const auto timer =
        std::make_shared<boost::asio::steady_timer>(io, std::chrono::milliseconds(delay_ms));
    timer->async_wait([timer, work = std::move(work)](const boost::system::error_code& failure) {
      if (!failure) work();
    });
  };
  auto shared = std::make_shared<naming::shared_instances>(shown, std::move(o));
  // A weak pointer, because `shared` holds the catalogue.
  shown->stamp_by([weak = std::weak_ptr(shared)] {
    const auto with = weak.lock();
    return with ? with->time_ms() : 0;
  });
  return shared;
}

instance_sharing::instance_sharing(const std::shared_ptr<node>& on,
                                   const http::naming_services& naming)
    : on_(on),
      shared_(naming.shared),
      file_(on->inside().options.data_directory, naming.shared),
      disk_(std::make_unique<actors::blocking_work>(1, 1)) {
  const auto shared = naming.shared;
  shared->on_visit([own = std::weak_ptr(naming.ephemeral)](const naming::visit& v) {
    if (const auto to = own.lock()) {
      to->visited_elsewhere(v.name.service, v.name.address, v.deregisters, v.until_us);
    }
  });
  on->inside().others->serve(
      std::string(naming::copies_part),
      [weak = std::weak_ptr(shared)](const raft::bytes& question, completion done) {
        if (const auto to = weak.lock()) {
          to->answer(question, std::move(done));
        }
      });
  ticks_ = std::make_unique<naming::periodic>(on->io(), share_tick, [shared] { shared->tick(); });
  saves_ = std::make_unique<naming::periodic>(on->io(), save_tick, [this] {
    // Rejected while the previous save is in progress.
    static_cast<void>(disk_->post([this] { file_.keep(steady_now_us() / 1'000); }));
  });
}

instance_sharing::~instance_sharing() {
  on_->inside().others->serve(std::string(naming::copies_part), nullptr);
  shared_->stop();
  saves_.reset();
  disk_.reset();
  file_.finish();
}

}  // namespace troupe::apps
