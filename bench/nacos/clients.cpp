#include "bench/nacos/clients.hpp"

#include <stdexcept>

#include "bench/nacos/requests.hpp"

namespace troupe::bench::nacos {

clients::clients(event_loop& loop, const settings& s, const std::vector<std::string>& endpoints,
                 std::size_t count)
    : loop_(loop), timeout_s_(s.timeout_s) {
  const auto server_check = grpc_message("ServerCheckRequest", "{}");
  const auto health_check = grpc_message("HealthCheckRequest", "{}");
  for (std::size_t i = 0; i < count; ++i) {
    connections_.emplace_back(loop, endpoints[i % endpoints.size()]);
  }
  call_until_right("connecting", [&](std::size_t) { return std::string_view(server_check); });
  const auto setup = setup_request(s.load == "read" || s.load == "publish" ? "config" : "naming");
  for (auto& c : connections_) c.open_push_stream(setup);
  loop.run_for(0.05);  // Nacos sends no response to the setup, and rejects calls until it is done
  call_until_right("connecting", [&](std::size_t) { return std::string_view(health_check); });
}

void clients::call_until_right(const std::string& purpose, const request_of& request,
                               const check& is_right) {
  constexpr double pause_s = 0.02;
  std::vector<bool> is_done(size());
  std::size_t missing = size();
  std::string wrong;
  for (const auto end_s = now_s() + timeout_s_; now_s() < end_s; loop_.run_for(pause_s)) {
    for (std::size_t i = 0; i < size(); ++i) {
      if (is_done[i]) continue;
      connections_[i].call(request(i), [&, i](const response& r) {
        is_done[i] = r.is_success && (!is_right || is_right(i, r.body));
        if (is_done[i]) {
          --missing;
        } else {
          wrong = printable(r.body);
        }
      });
    }
    loop_.drain(timeout_s_);
    if (missing == 0) return;
  }
  throw std::runtime_error(purpose + ": " + std::to_string(missing) +
                           " clients still get a wrong response: " + wrong);
}

}  // namespace troupe::bench::nacos
