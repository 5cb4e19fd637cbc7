// worker_host: runs a worker app's dispatcher and relay on one node, and holds the calls and
// queries that wait for workers. Independent of HTTP and JSON. See
// docs/internals/durable.md#workers.
//
// In an app with a group for each tenant, the home group is shard 0 of 1. Each other replica gets a
// shard number that means something only on this node.
//
// Thread-safe. Callbacks run on any thread, and must not block.
//
// Only the schema says whether a call is a query, and so which permission it needs. The HTTP server
// therefore admits any signed-in user, and checks the permission against the schema with which it
// sends the call. JSON is converted only on the worker's node, with the schema of its registration.
// A node that does not know a registration fetches it from its peers, and checks it as if the
// worker had sent it.
//
// A read of tables that a replica cannot serve for its stamp is repeated linearizably, because the
// replica may be behind.
//
//   blocks   no; it runs on a loop_actor
//   bound    registrations_max, of which the oldest is dropped; otherwise those of its parts
#pragma once

#include <atomic>
#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "actors/loop_actor.hpp"
#include "durable/encoding/json.hpp"
#include "durable/host/host_services.hpp"
#include "durable/workers/relay.hpp"
#include "durable/workers/tenant_versions.hpp"
#include "durable/workers/waiting_calls.hpp"

namespace troupe::durable {

/// Who sends a registration.
struct applicant {
  std::string account{};
  std::string worker{};
  bool is_running = false;      ///< it has registered before
  bool is_development = false;  ///< it may change the schema of the active version
  bool keeps_runs = false;      ///< it may be of an earlier version
};

struct enrolment_outcome {
  error failure{};
  std::string change{};  ///< if the schema of the active version is changed: the first difference
  registration_ptr accepted{};  ///< it may be the one without live runs
};

struct activation_outcome {
  std::uint32_t previous = 0;  ///< the version that was active
  std::uint64_t workers = 0;   ///< of the version, that are connected
  bool is_pinned = false;      ///< now to this version
  // Only in a preview; see version_changes.hpp.
  std::vector<std::string> lacked{};
  std::vector<std::string> shortened{};
  std::uint64_t later_runs = 0;  ///< unfinished, and of a later version
};

class worker_host;

/// The connections of one worker to this node share it. When the last has closed, the worker has
/// probably died, and its turns go to others at once.
class worker_presence {
 public:
  worker_presence(std::weak_ptr<worker_host> host, std::string worker)
      : host_(std::move(host)), worker_(std::move(worker)) {}
  worker_presence(const worker_presence&) = delete;
  worker_presence& operator=(const worker_presence&) = delete;
  ~worker_presence();

  /// One of the connections also serves another worker, so they are those of a proxy.
  void mark_as_proxied() { is_proxied_ = true; }

 private:
  const std::weak_ptr<worker_host> host_;
  const std::string worker_;
  std::atomic<bool> is_proxied_{false};
};

/// Create it with std::make_shared.
class worker_host : public std::enable_shared_from_this<worker_host> {
 public:
  static constexpr std::size_t registrations_max = 16;
  using exchange_callback = std::function<void(raft::expected<exchange_reply, error>)>;
  using activation_callback = std::function<void(raft::expected<activation_outcome, error>)>;

  worker_host(std::string app, std::uint32_t shard_count, host_services node,
              bool has_tenants = false);

  /// Starts the background work, which needs a stop().
  void start(caf::actor_system& system);
  /// For a graceful shutdown: completes the exchanges that wait, and accepts no more.
  void drain();
  void stop();

  // For workers.

  /// Compares it with the stored schema, or stores it if the app is new. `done` may get
  /// term_mismatch, which means that a higher version is active and the app is not pinned.
  void enroll(registration_ptr app, applicant from, std::function<void(enrolment_outcome)> done);
  /// By its name, or its schema's hash in hexadecimal. Null unless it was enrolled on this node.
  [[nodiscard]] registration_ptr find(const std::string& key) const;
  /// Asks all nodes. `done` gets the registration's JSON, which is empty if none has it.
  void fetch(const std::string& key, std::function<void(std::string)> done) const;
  void fetch(const schema& of, std::function<void(std::string)> done) const;
  [[nodiscard]] std::shared_ptr<worker_presence> presence_of(const std::string& worker);
  /// Returns a function to call if the worker no longer waits.
  std::function<void()> exchange(worker_exchange request, exchange_callback done);
  /// `done` gets one result for each read, in order.
  void read_tables(const schema& of, std::vector<table_read> reads,
                   std::function<void(std::vector<found_rows>)> done) const;

  // For clients.

  /// The version whose workers check the starts and signals of this workflow; 0 if none does.
  [[nodiscard]] std::uint32_t checking_version(std::string_view workflow,
                                               std::uint32_t newest) const;
  /// `done` gets an error only if a worker has found the message invalid in time.
  void check(std::uint32_t version, actor_query sent,
             std::chrono::steady_clock::time_point deadline, std::function<void(error)> done);

  // For operators.

  void versions(std::function<void(raft::expected<versions_reply, error>)> done) const;
  /// Makes a version active that is stored, or that a connected worker has. Errors: refused;
  /// invalid_argument if it conflicts with the stored schema; outcome_unknown, to be repeated.
  void activate(std::uint32_t version, std::string account, activation_callback done);
  /// Changes nothing. Has the errors that activate() would have.
  void preview_activation(std::uint32_t version, activation_callback done);

  // For this node's replicas; see dispatcher.

  /// The shard number for a new replica of this tenant.
  [[nodiscard]] std::uint32_t number_tenant(std::string_view tenant);
  /// `tenant` is empty unless the app has them.
  void lead(std::uint32_t shard, const std::string& tenant, const served_version& version);
  void follow(std::uint32_t shard);
  void committed(std::uint32_t shard, const commit_summary& summary);
  /// The replica has stopped or loaded another state.
  void abandon_calls(std::uint32_t shard);
  /// For a call that is about to be appended. Returns the completion to use instead.
  [[nodiscard]] completion hold_reply(std::uint32_t shard,
                                      std::chrono::steady_clock::time_point deadline,
                                      completion done);
  void query(const std::string& group, actor_query sent, const query_options& options,
             completion done);

  /// As of this node's last commit; 0 if it has had no replica.
  [[nodiscard]] std::uint32_t active_version() const { return active_version_; }
  [[nodiscard]] turns_report report() const;
  /// Asks all nodes, for up to a second.
  void survey(std::function<void(turns_report)> done) const;

 private:
  using take_callback = std::function<void(raft::expected<take_reply, error>)>;
  friend class worker_presence;
  struct enrolment;
  class pending_activation;
  struct pending_reads;
  struct held_query {
    response read;
    completion done;
  };

  static std::uint64_t steady_ms();
  [[nodiscard]] std::vector<std::uint64_t> all_nodes() const;
  [[nodiscard]] std::uint32_t pin_of(std::uint32_t shard) const;

  void take(take_request request, take_callback done);
  void ask(std::uint64_t node, take_request request, take_callback done);

  /// `request` is for the query's turn. It is read again if the worker finds its tables stale.
  void read_query(const std::string& group, const raft::bytes& request,
                  const query_options& options, int repeats_max, completion done);
  void read_shard(pending_reads reads, consistency level) const;

  /// Sends a linearizable query to each shard, or to each tenant from `from` on, a few at a time.
  /// `callback_for_one` returns the completion for one of them, and is kept until the last has one.
  void query_all(const raft::bytes& request, const std::function<completion()>& callback_for_one,
                 const std::string& from = {}) const;
  /// Asks all shards whether a type that activating `next` removes has an actor. Each shard checks
  /// that again, but by then the others may have activated the version.
  void check_unused_types(const versions_reply& stored, const schema& next,
                          std::function<void(error)> done) const;
  /// For a proposal of the relay. Its worker may have registered long ago, so an activation first
  /// repeats check_unused_types().
  void send_proposal(shard_request sent, completion done) const;

  void share_registrations();
  void compare(const std::shared_ptr<enrolment>& e);
  /// For a version below the active one. `conflict` is with the stored schema.
  void stand_by(const std::shared_ptr<enrolment>& e, const error& conflict);
  /// For a development cluster. `stored` is the schema of the active version.
  void change_schema(const std::shared_ptr<enrolment>& e, const schema& stored,
                     const error& conflict);
  void declare_first(const std::shared_ptr<enrolment>& e, std::uint32_t shard);
  /// Calls `again` after a pause if the error may pass and time is left; otherwise ends `e`.
  void retry(const std::shared_ptr<enrolment>& e, const error& why, std::function<void()> again);
  void conclude(enrolment& e, const error& why);

  /// Changes the state, and wakes the loop.
  template <class Change>
  void update(const Change& change) {
    std::unique_lock lock(mutex_);
    change(steady_ms());
    lock.unlock();
    loop_.wake();
  }
  std::uint64_t step(std::uint64_t now_ms);
  void serve_news_of_versions();
  void send(tenant_versions_output sent);
  void send(node_take sent);
  void send(shard_request sent, completion done) const;
  [[nodiscard]] std::string group_of(std::uint32_t shard, std::string_view tenant = {}) const;

  const std::string app_;
  const std::uint32_t shard_count_;
  const host_services node_;
  const bool has_tenants_;

  std::atomic<std::uint32_t> last_tenant_{0};
  std::atomic<std::uint32_t> active_version_{0};
  mutable std::mutex mutex_;
  dispatcher dispatcher_;
  relay relay_;
  tenant_versions tenants_;  ///< unused without tenants
  waiting_calls calls_;
  std::uint64_t last_id_ = 0;
  std::map<std::uint64_t, take_callback> takes_;
  std::map<std::uint64_t, held_query> queries_;
  std::map<std::uint64_t, exchange_callback> exchanges_;
  std::multimap<std::uint64_t, std::function<void()>> later_;
  std::deque<registration_ptr> registrations_;
  std::map<std::string, std::weak_ptr<worker_presence>> presences_;
  std::uint64_t wake_ms_ = never_ms;  ///< when the loop runs next
  bool is_draining_ = false;
  bool is_stopped_ = false;

  // Only the loop uses these.
  std::vector<std::uint64_t> nodes_;
  std::uint64_t nodes_until_ms_ = 0;  ///< when they are read again
  std::uint64_t quiet_until_ms_ = 0;  ///< no warning is logged before

  actors::loop_actor loop_{"workers", actors::loop_actor::runs::on_io_threads};
};

}  // namespace troupe::durable
