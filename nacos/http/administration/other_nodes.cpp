#include "nacos/http/administration/other_nodes.hpp"

#include <atomic>
#include <memory>
#include <utility>

#include "actors/tls/channel.hpp"
#include "http/wire/client_call.hpp"
#include "nacos/operations/nacos_parts.hpp"

namespace troupe::http {

namespace {

constexpr std::chrono::seconds node_timeout{2};
/// About 300,000 listeners.
constexpr std::uint64_t node_response_bytes_max = 16U << 20U;

/// Each call writes its own element; the last one to finish passes them on.
struct collection {
  std::vector<node_response> responses;
  std::atomic<std::size_t> pending{0};
  std::function<void(std::vector<node_response>)> done;
};

}  // namespace

other_nodes nodes_other_than(raft::node_id self, boost::asio::io_context& io,
                             const nacos_parts& parts) {
  const auto names = std::make_shared<actors::name_lookup>(io, actors::name_lookup_options{});
  return [self, &io, names, servers = parts.cluster.servers, tls = parts.cluster.tls,
          is_connected = parts.cluster.is_connected, who = parts.access.who](
             const std::string& target, std::function<void(std::vector<node_response>)> done) {
    auto others = servers->all();
    std::erase_if(others, [self](const known_server& s) { return s.node == self; });
    if (others.empty()) return done({});
    const auto all = std::make_shared<collection>();
    for (const auto& other : others) all->responses.push_back({other.address, {}});
    all->pending = others.size();
    all->done = std::move(done);
    for (std::size_t i = 0; i < others.size(); ++i) {
      client_call call{.address = others[i].address,
                       .tls = actors::for_dialing(tls),
                       .method = "GET",
                       .target = target,
                       .headers = {},
                       .body = {},
                       .answer_bytes_max = node_response_bytes_max,
                       .connect_timeout = node_timeout,
                       .transfer_timeout = node_timeout,
                       .deadline = std::chrono::steady_clock::now() + node_timeout};
      const auto& auth = who->settings();
      if (auth.enabled && is_connected(others[i].node)) {
        call.headers.emplace_back(auth.identity_key, auth.identity_value);
      }
      make_call(io, *names, std::move(call), [all, i](call_outcome came) {
        if (!came.failure && came.status == 200) all->responses[i].body = std::move(came.body);
        all->responses[i].is_not_found = !came.failure && came.status == 404;
        if (--all->pending == 0) all->done(std::move(all->responses));
      });
    }
  };
}

response with_missing_nodes(response r, const std::vector<node_response>& others) {
  std::string missing;
  for (const auto& other : others) {
    if (!other.body) missing.append(missing.empty() ? "" : ", ").append(other.address);
  }
  if (!missing.empty()) r.headers.emplace_back("X-Troupe-Missing-Nodes", missing);
  return r;
}

}  // namespace troupe::http
