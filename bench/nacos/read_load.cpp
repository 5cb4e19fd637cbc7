// Implements run_reads() of loads.hpp.
#include <algorithm>

#include "bench/nacos/clients.hpp"
#include "bench/nacos/http_connection.hpp"
#include "bench/nacos/loads.hpp"
#include "bench/nacos/requests.hpp"

namespace troupe::bench::nacos {
namespace {

class read_load {
 public:
  read_load(const settings& s, measurement& measured)
      : settings_(s),
        measured_(measured),
        is_query_(s.load == "query"),
        clients_(loop_, s, s.endpoints, s.connections),
        write_(is_query_ ? batch_registration(s) : publication(s)),
        grpc_read_(is_query_ ? service_query(s) : config_query(s)),
        http_read_(is_query_ ? http_service_query(s) : http_config_query(s)),
        json_properties_(properties(s, "\\n") + '"'),
        plain_properties_(properties(s, "\n")),
        keys_(s.connections),
        turns_(s.connections) {}

  void run() {
    clients_.call_until_right("writing the data", [&](std::size_t key) {
      keys_[key].sent = keys_[key].confirmed = next_version();
      return write_.with({key, keys_[key].sent});
    });
    await_last_versions();
    const auto& http = settings_.http_endpoints;
    for (std::size_t i = 0; i < clients_.size(); ++i) {
      if (!http.empty()) http_.emplace_back(loop_, http[i % http.size()]);
      for (std::size_t n = 0; n < settings_.depth; ++n) send_next(i);
    }
    measured_.run(loop_);
    if (!measured_.has_failures()) await_last_versions();
  }

 private:
  /// Client N is the only writer of key N, so the versions of a key rise in the order of its
  /// writes.
  struct key_state {
    std::uint64_t sent = 0;
    /// The newest version that any response has acknowledged or returned.
    std::uint64_t confirmed = 0;
    bool is_being_written = false;
  };

  /// The version in a response, if the response is complete and belongs to `key`.
  std::optional<std::uint64_t> version_in(std::string_view body, std::size_t key,
                                          bool is_http) const {
    if (is_query_ && count_hosts(body) != settings_.instances) return {};
    const auto found = take_stamp(body);
    if (!found || found->key != key || found->version > keys_[key].sent) return {};
    if (is_query_ || (is_http ? body == plain_properties_ : body.starts_with(json_properties_))) {
      return found->version;
    }
    return {};
  }

  /// Even a server that may return stale data must catch up, at every endpoint.
  void await_last_versions() {
    for (std::size_t shift = 0; shift < settings_.endpoints.size(); ++shift) {
      const auto key_of = [&](std::size_t client) { return (client + shift) % keys_.size(); };
      clients_.call_until_right(
          "reading the last writes",
          [&](std::size_t client) { return grpc_read_.with({key_of(client)}); },
          [&](std::size_t client, std::string_view body) {
            return version_in(body, key_of(client), false) == keys_[key_of(client)].sent;
          });
    }
  }

  void send_next(std::size_t client) {
    if (!measured_.is_running()) return;
    // Offset by the client's number, so that clients neither write together nor read the same key.
    const auto turn = client + turns_[client]++;
    const bool is_write_due = settings_.write_every > 0 && turn % settings_.write_every == 0;
    if (is_write_due && !keys_[client].is_being_written) return write(client);
    read(client, turn % keys_.size());
  }

  void write(std::size_t client) {
    keys_[client].is_being_written = true;
    keys_[client].sent = next_version();
    const auto done = [this, client](const response& r) {
      auto& key = keys_[client];
      key.is_being_written = false;
      if (r.is_success) {
        key.confirmed = key.sent;
        measured_.add_success(r.latency_s);
      } else {
        measured_.add_failure("failed write", r.body);
      }
      send_next(client);
    };
    clients_[client].call(write_.with({client, keys_[client].sent}), done);
  }

  void read(std::size_t client, std::size_t key) {
    const auto done = [this, client, key, oldest = keys_[key].confirmed](const response& r) {
      check(r, key, oldest);
      send_next(client);
    };
    if (http_.empty()) return clients_[client].call(grpc_read_.with({key}), done);
    http_[client].call(http_read_.with({key}), done);
  }

  void check(const response& r, std::size_t key, std::uint64_t oldest_allowed) {
    const auto version = version_in(r.body, key, !http_.empty());
    if (!r.is_success || !version) return measured_.add_failure("wrong response", r.body);
    if (*version < oldest_allowed) {
      measured_.add_stale();
      if (settings_.is_linearizable) return measured_.add_failure("stale response", r.body);
    }
    keys_[key].confirmed = std::max(keys_[key].confirmed, *version);
    measured_.add_success(r.latency_s);
  }

  const settings& settings_;
  measurement& measured_;
  const bool is_query_;
  event_loop loop_;
  clients clients_;
  std::deque<http_connection> http_;
  request_form write_;
  request_form grpc_read_;
  request_form http_read_;
  const std::string json_properties_;
  const std::string plain_properties_;
  std::vector<key_state> keys_;
  std::vector<std::size_t> turns_;
};

}  // namespace

void run_reads(const settings& s, measurement& measured) {
  read_load(s, measured).run();
}

}  // namespace troupe::bench::nacos
