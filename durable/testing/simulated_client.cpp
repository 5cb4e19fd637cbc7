#include "durable/testing/simulated_client.hpp"

#include <optional>
#include <utility>
#include <vector>

#include "codec/frame.hpp"
#include "durable/ownership.hpp"
#include "durable/testing/simulated_cluster.hpp"
#include "groups/requests/shard_names.hpp"

namespace troupe::durable {
namespace {

bool is_set(const std::shared_ptr<const bool>& flag) {
  return flag && *flag;
}

result no_such_group(const std::string& group) {
  return raft::unexpected(error{error_code::unknown_group, "there is no group " + group, {}});
}

bool is_known_as_removed(simulated_cluster& cluster, int node, std::uint32_t shard) {
  const auto view = node == 0 ? simulated_directory::latest : cluster.node(node).view;
  return cluster.directory().at(shard).removed_at <= view;
}

/// Owned by the cluster's events and nodes, so it does not outlive the cluster.
class client_request : public std::enable_shared_from_this<client_request> {
 public:
  client_request(simulated_cluster& cluster, int from, std::shared_ptr<const bool> is_killed,
                 std::uint32_t shard, simulated_request request, completion done)
      : cluster_(cluster),
        from_(from),
        is_killed_(std::move(is_killed)),
        shard_(shard),
        request_(std::move(request)),
        done_(std::move(done)) {}

  void start(std::chrono::milliseconds timeout) {
    if (request_.data.size() > codec::payload_bytes_max) {
      return later({},
                   [](client_request& r) { r.end(error_code::too_large, "it exceeds 16 MiB"); });
    }
    later(timeout, [](client_request& r) { r.time_out(); });
    send();
  }

 private:
  [[nodiscard]] random_stream choices() const { return random_stream::of_link(from_, from_); }

  template <class Step>
  void later(std::chrono::milliseconds delay, Step step) {
    cluster_.events().after(delay, [self = shared_from_this(), step = std::move(step)] {
      if (self->done_ && !is_set(self->is_killed_)) step(*self);
    });
  }

  /// A command goes to any node that believes that it leads, so deposed leaders get some.
  void send() {
    if (is_known_as_removed(cluster_, from_, shard_)) {
      return end(no_such_group(cluster_.directory().at(shard_).name));
    }
    std::vector<int> candidates;
    for (const auto& [id, member] : cluster_.members(shard_)) {
      if (from_ != 0 && !cluster_.is_connected(from_, id)) continue;
      if (request_.query ? member.is_running() : !member.led_term().is_none()) {
        candidates.push_back(id);
      }
    }
    if (candidates.empty()) return retry();
    const int id = candidates[cluster_.events().random(choices()) % candidates.size()];
    is_in_flight_ = true;
    later(cluster_.latency(from_, id),
          [id](client_request& r) { r.arrive(r.cluster_.members(r.shard_).at(id)); });
  }

  void arrive(simulated_member& member) {
    auto respond = [self = shared_from_this(), id = member.id()](result r) {
      self->later(self->cluster_.latency(id, self->from_),
                  [r = std::move(r)](client_request& same) { same.receive(r); });
    };
    member.submit(request_, std::move(respond));
  }

  void receive(const result& r) {
    is_in_flight_ = false;
    if (!r && is_retriable(r.error().code) && !is_full(r.error().code)) return retry();
    if (!cluster_.loses_response()) return end(r);
    if (request_.query) return retry();
    end(error_code::outcome_unknown, "the connection broke");
  }

  void retry() {
    later(cluster_.events().random_delay(choices(), 200), [](client_request& r) { r.send(); });
  }

  void time_out() {
    if (!is_in_flight_) return end(error_code::no_leader, "the group has no leader");
    end(request_.query ? error_code::read_timed_out : error_code::outcome_unknown,
        "the request timed out");
  }

  void end(error_code code, const char* why) { end(raft::unexpected(error{code, why, {}})); }
  void end(const result& r) {
    request_.data = {};
    std::exchange(done_, nullptr)(r);
  }

  simulated_cluster& cluster_;
  int from_;
  std::shared_ptr<const bool> is_killed_;
  std::uint32_t shard_;
  simulated_request request_;
  completion done_;  ///< empty once it was called
  bool is_in_flight_ = false;
};

result simulation_ended() {
  return raft::unexpected(error{error_code::shutting_down, "the simulation has ended", {}});
}

}  // namespace

void simulated_client::send(const std::string& group, simulated_request request,
                            std::chrono::milliseconds timeout, completion done) const {
  const auto cluster = cluster_.lock();
  if (!cluster) return done(simulation_ended());
  const auto& directory = cluster->directory();
  // A node may still reach a removed group, if neither it nor the leader knows of the removal.
  auto shard = node_ == 0 ? std::nullopt : directory.find(group, cluster->node(node_).view);
  if (!shard) shard = directory.find(group);
  if (!shard) return done(no_such_group(group));
  std::make_shared<client_request>(*cluster, node_, is_killed_, *shard, std::move(request),
                                   std::move(done))
      ->start(timeout);
}

void simulated_client::propose(const std::string& group, raft::bytes command,
                               const propose_options& options, completion done) {
  send(group,
       {.data = std::move(command),
        .in_session = options.in_session,
        .expected_term = options.expected_term,
        .caller = caller_},
       options.timeout, std::move(done));
}

void simulated_client::query(const std::string& group, raft::bytes request,
                             const query_options& options, completion done) {
  const auto cluster = cluster_.lock();
  const auto* const app = cluster ? cluster->app() : nullptr;
  if (app != nullptr && app->has_tenants() && request.size() == 0 &&
      group == groups::shard_count_name(app->name)) {
    return done(response{raft::bytes(describe_tenant_layout(app->schema)), {}, {}});
  }
  send(group, {.data = std::move(request), .query = options}, options.timeout, std::move(done));
}

void simulated_client::propose_channel(const std::string& group, std::vector<raft::bytes> commands,
                                       std::chrono::milliseconds timeout, completion done) const {
  send(group, {.channel_commands = std::move(commands)}, timeout, std::move(done));
}

void simulated_client::query_channels(const std::string& group, raft::bytes request,
                                      const query_options& options, completion done) const {
  send(group, {.data = std::move(request), .query = options, .is_for_channels = true},
       options.timeout, std::move(done));
}

simulated_client::time_point simulated_client::time_now() const {
  const auto cluster = cluster_.lock();
  return cluster ? time_point(cluster->events().now()) : time_point{};
}

void simulated_client::run_after(std::chrono::milliseconds pause,
                                 std::function<void()> task) const {
  const auto cluster = cluster_.lock();
  if (!cluster) return;
  cluster->events().after(pause, [is_killed = is_killed_, task = std::move(task)] {
    if (!is_set(is_killed)) task();
  });
}

}  // namespace troupe::durable
