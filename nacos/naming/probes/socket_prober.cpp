#include "nacos/naming/probes/socket_prober.hpp"

#include <mutex>
#include <optional>
#include <utility>

namespace troupe::naming {

namespace asio = boost::asio;

/// From a target whose addresses are known to its probe.
class socket_prober::route {
 public:
  route(asio::io_context& io, socket_prober_options options)
      : io_(io), options_(std::move(options)) {}

  [[nodiscard]] const socket_prober_options& options() const { return options_; }

  void take(const probe_target& target, const actors::host_addresses& at, probe_done done) {
    if (at.found.empty()) {
      const auto verdict =
          at.overloaded ? probe_verdict::inconclusive : probe_verdict::soft_failure;
      return done({verdict, {}, at.why});
    }
    const auto& type = target.checker.type;
    if (type == "MYSQL") return ask_database(target, at.found.front().to_string(), std::move(done));
    probe_endpoints to;
    for (const auto& address : at.found) to.emplace_back(address, target.port);
    if (type == "HTTP") return probe_http(io_, to, target, options_.http, std::move(done));
    probe_tcp(io_, to, options_.tcp, std::move(done));
  }

 private:
  void ask_database(const probe_target& target, std::string address, probe_done done) {
    std::call_once(mysql_started_,
                   [this] { mysql_.emplace(options_.mysql_threads, options_.mysql_jobs_max); });
    const bool taken =
        mysql_->post([target, address = std::move(address), done, limits = options_.mysql] {
          done(probe_mysql(target, address, limits));
        });
    if (!taken) done({probe_verdict::inconclusive, {}, "too many database probes are in progress"});
  }

  asio::io_context& io_;
  socket_prober_options options_;
  std::once_flag mysql_started_;
  std::optional<actors::blocking_work> mysql_;  ///< most nodes never need its threads
};

socket_prober::socket_prober(asio::io_context& io, socket_prober_options options)
    : route_(std::make_shared<route>(io, std::move(options))),
      names_(io, route_->options().names) {}

socket_prober::~socket_prober() = default;

void socket_prober::probe(const probe_target& target, std::function<void(probe_outcome)> done) {
  names_.resolve(target.host, route_->options().lookup,
                 [to = route_, target, done = std::move(done)](const auto& at) {
                   to->take(target, at, done);
                 });
}

}  // namespace troupe::naming
