// Implements run_writes() of loads.hpp.
#include "bench/nacos/clients.hpp"
#include "bench/nacos/loads.hpp"
#include "bench/nacos/requests.hpp"

namespace troupe::bench::nacos {
namespace {

constexpr std::size_t configurations_per_client = 32;
constexpr std::size_t clients_per_service = 8;

class write_load {
 public:
  write_load(const settings& s, measurement& measured)
      : settings_(s),
        measured_(measured),
        is_publish_(s.load == "publish"),
        clients_(loop_, s, s.endpoints, s.connections) {
    for (std::size_t i = 0; i < clients_.size(); ++i) {
      writers_.push_back(
          {is_publish_ ? publication(s) : registration(s, i, s.load == "ephemeral"), 0, {}});
    }
  }

  void run() {
    for (std::size_t i = 0; i < clients_.size(); ++i) {
      for (std::size_t n = 0; n < settings_.depth; ++n) send_next(i);
    }
    measured_.run(loop_);
    if (!measured_.has_failures()) read_back();
  }

 private:
  struct writer {
    request_form request;
    std::size_t turn;
    stamp last;
  };

  std::size_t key_of(std::size_t client, std::size_t turn) const {
    if (is_publish_) return client * configurations_per_client + turn % configurations_per_client;
    constexpr std::size_t stride = 13;  // keeps the clients of a service from writing it together
    const auto first = client / clients_per_service * settings_.services;
    return first + (turn + stride * client) % settings_.services;
  }

  void send_next(std::size_t client) {
    if (!measured_.is_running()) return;
    auto& w = writers_[client];
    w.last = {key_of(client, w.turn++), next_version()};
    clients_[client].call(w.request.with(w.last), [this, client](const response& r) {
      if (r.is_success) {
        measured_.add_success(r.latency_s);
      } else {
        measured_.add_failure("failed write", r.body);
      }
      send_next(client);
    });
  }

  void read_back() {
    auto read = is_publish_ ? config_query(settings_) : service_query(settings_);
    const auto wanted = [&](std::size_t i) { return writers_[(i + 1) % writers_.size()].last; };
    clients_.call_until_right(
        "reading the last writes", [&](std::size_t i) { return read.with(wanted(i)); },
        [&](std::size_t i, std::string_view body) { return contains_stamp(body, wanted(i)); });
  }

  const settings& settings_;
  measurement& measured_;
  const bool is_publish_;
  event_loop loop_;
  clients clients_;
  std::vector<writer> writers_;
};

}  // namespace

void run_writes(const settings& s, measurement& measured) {
  write_load(s, measured).run();
}

}  // namespace troupe::bench::nacos
