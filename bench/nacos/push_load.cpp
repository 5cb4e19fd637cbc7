// Implements run_pushes() of loads.hpp.
#include "bench/nacos/clients.hpp"
#include "bench/nacos/loads.hpp"
#include "bench/nacos/requests.hpp"

namespace troupe::bench::nacos {
namespace {

class push_load {
 public:
  push_load(const settings& s, measurement& measured)
      : settings_(s),
        measured_(measured),
        writer_(loop_, s, {s.writer.empty() ? s.endpoints.front() : s.writer}, 1),
        subscribers_(loop_, s, s.endpoints, s.connections),
        change_(batch_registration(s)),
        received_(s.connections) {}

  void run() {
    auto subscribe = subscription(settings_);
    subscribers_.call_until_right("subscribing", [&](std::size_t) { return subscribe.with({}); });
    for (std::size_t i = 0; i < subscribers_.size(); ++i) {
      subscribers_[i].on_list = [this, i](std::string_view list) { receive(i, list); };
    }
    change();
    measured_.run(loop_);
    for (const auto end_s = now_s() + settings_.timeout_s; missing_ > 0; loop_.run_for(0.01)) {
      if (now_s() > end_s) {
        return measured_.add_failure("subscribers without the last push", std::to_string(missing_));
      }
    }
  }

 private:
  void change() {
    version_ = next_version();
    changed_s_ = now_s();
    missing_ = subscribers_.size();
    writer_[0].call(change_.with({0, version_}), [this](const response& r) {
      if (!r.is_success) measured_.add_failure("failed write", r.body);
    });
  }

  /// Ignores repeated and older lists, which a server may push at any time.
  void receive(std::size_t subscriber, std::string_view list) {
    if (received_[subscriber] == version_ || !contains_stamp(list, {0, version_})) return;
    if (count_hosts(list) != settings_.instances) return;
    received_[subscriber] = version_;
    measured_.add_success(now_s() - changed_s_);
    if (--missing_ == 0 && measured_.is_running()) change();
  }

  const settings& settings_;
  measurement& measured_;
  event_loop loop_;
  clients writer_;
  clients subscribers_;
  request_form change_;
  std::vector<std::uint64_t> received_;
  std::uint64_t version_ = 0;
  double changed_s_ = 0;
  std::size_t missing_ = 0;
};

}  // namespace

void run_pushes(const settings& s, measurement& measured) {
  push_load(s, measured).run();
}

}  // namespace troupe::bench::nacos
