// relay: serves the workers that are connected to one node. It asks every node's dispatcher for
// their turns, renews their leases and proposes their results. Inputs go in and take_output()
// returns what to do. Independent of JSON, clocks, threads and the network. Not thread-safe.
//
// It proposes an exchange's results as one turn_done for each shard, or several if they would come
// near what one entry may write. It renews the leases until the commit ends them, and returns the
// turns if the proposal fails. With tenants it cannot know how many leaders there are, so it sends
// a worker to another node only if it reaches none.
//
//   bound   workers_max workers, each with one take per node and one exchange that waits; further
//           workers get `overloaded`, and so do results beyond committing_bytes_max
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "durable/workers/dispatcher.hpp"
#include "durable/workers/registration.hpp"

namespace troupe::durable {

/// A turn that a worker names.
struct named_turn {
  std::uint64_t node = 0;
  std::uint64_t lease = 0;
  std::string id{};  ///< the worker's name for it
};

struct worker_results {
  std::uint64_t node = 0;
  bool is_query = false;
  finished_turn turn{};
  std::size_t state_bytes = 0;  ///< when the turn began
};

struct worker_exchange {
  std::string worker{};
  registration_ptr app{};
  std::vector<worker_results> finished{};
  std::vector<named_turn> running{};
  std::optional<named_turn> alone{};
  std::uint32_t capacity = 0;
  std::uint64_t wait_ms = 0;
  bool is_leaving = false;
  std::string account{};
  std::uint64_t held_bytes_max = 0;  ///< see take_request
  blocked_loop blocked{};
  bool wants_own_runs = false;  ///< it waits for them even without `capacity`
  bool keeps_runs = false;
  std::string checked_types{};  ///< see take_request
  std::string served_types{};   ///< likewise
};

struct exchange_reply {
  std::vector<turn> turns{};
  std::vector<std::string> cancelled{};  ///< named_turn::id
  std::uint32_t superseded_by = 0;
  std::uint32_t active_version = 0;  ///< only if the worker stands by
};

/// Report its result with taken(), exactly once.
struct node_take {
  std::uint64_t id = 0;
  std::uint64_t node = 0;
  take_request request{};
};

struct relay_output {
  std::vector<node_take> takes{};
  std::vector<shard_request> proposals{};
  std::vector<std::pair<std::uint64_t, raft::expected<exchange_reply, error>>> replies{};
  /// They conflict with the stored schema. Their workers must register again, and learn why.
  std::vector<registration_ptr> withdrawn{};
  std::uint64_t wake_ms = never_ms;
};

/// Times are milliseconds of one monotonic clock.
class relay {
 public:
  static constexpr std::size_t committing_bytes_max = std::size_t{128} << 20U;

  /// Once some shards' leaders have been out of reach for this long, workers are sent elsewhere.
  /// An election takes less.
  static constexpr std::uint64_t cut_off_ms = 3'000;

  explicit relay(std::uint32_t shard_count) : shard_count_(shard_count) {}

  /// The ID comes back once in the output.
  void exchange(std::uint64_t id, worker_exchange request, std::uint64_t now_ms);
  /// The worker no longer waits for this exchange.
  void abandon(std::uint64_t id, const std::string& worker);
  /// The worker has closed all its connections to this node.
  void disconnect(const std::string& worker, std::uint64_t now_ms);
  void abandon_all();
  void taken(std::uint64_t id, raft::expected<take_reply, error> outcome, std::uint64_t now_ms);
  void completed(std::uint64_t proposal_id, const result& outcome, std::uint64_t now_ms);

  /// Call it after any inputs. `nodes` are all of the cluster, including this one. It visits only
  /// the workers that have had an input or whose timer is due, unless `nodes` has changed.
  [[nodiscard]] relay_output take_output(const std::vector<std::uint64_t>& nodes,
                                         std::uint64_t now_ms);

 private:
  struct waiting_exchange {
    std::uint64_t id = 0;
    std::uint32_t capacity = 0;  ///< apart from the turns of its own runs
    std::uint64_t until_ms = 0;
  };
  /// One worker's requests to one node.
  struct link {
    take_request next{};  ///< what is to be sent
    bool has_news = false;
    std::uint64_t waiting_take = 0;
    std::uint64_t asked_ms = 0;       ///< when that was sent
    std::uint64_t asked_for = 0;      ///< and for which exchange
    bool asked_for_own_runs = false;  ///< and for nothing else
    std::uint64_t sent_ms = 0;
    std::uint64_t paused_until_ms = 0;
  };
  struct spare_turn {
    turn read;
    std::uint64_t until_ms = 0;
  };
  struct session {
    registration_ptr app{};
    std::uint64_t seen_ms = 0;
    std::optional<waiting_exchange> waiting{};
    std::optional<waiting_exchange> leaving{};  ///< waits for `committing`
    std::map<std::uint64_t, link> links{};
    std::deque<spare_turn> spare{};  ///< they arrived while no exchange could take them
    std::map<std::uint64_t, named_turn> listed{};  ///< by lease
    std::uint64_t relisted_ms = 0;
    std::vector<std::string> cancelled{};
    std::string account{};
    std::uint64_t held_bytes_max = 0;
    blocked_loop blocked{};
    bool keeps_runs = false;
    std::string checked_types{};
    std::string served_types{};
    std::uint32_t superseded_by = 0;
    std::uint32_t active_version = 0;
    std::uint64_t next_redirect_ms = 0;
    std::uint64_t gone_ms = never_ms;  ///< unless it connects again before
    bool has_news = false;             ///< for the worker
    bool is_gone = false;
    std::size_t committing = 0;       ///< proposals
    std::uint64_t due_ms = never_ms;  ///< its place in due_
  };
  /// Its leases are renewed until it has committed.
  struct proposal {
    std::string worker;
    std::vector<named_turn> turns{};
    std::size_t bytes = 0;
    std::uint64_t renew_ms = 0;
    bool has_failed = false;
  };
  struct pending_take {
    std::string worker;
    std::uint64_t node = 0;
  };
  struct pending_declare {
    registration_ptr app;
    activation_request by;
    std::uint32_t shard = 0;
  };

  void set_due(const std::string& worker, session& own, std::uint64_t due_ms);
  /// Every input gets its session from here, so that the next take_output() visits it.
  session& changed_session(const std::string& worker);
  static take_request& news_for(session& own, std::uint64_t node);
  void accept_results(const std::string& worker, session& own, std::vector<worker_results> finished,
                      std::uint64_t now_ms);
  /// Whether the worker is to try another node, because this one cannot reach the shards.
  [[nodiscard]] bool redirects(session& own, bool wants_turns, std::uint64_t now_ms) const;
  void count_reachable_shards(std::uint64_t now_ms);
  /// Stores the schema in the shard, unless that is in progress. Shard 0 decides first, so that two
  /// schemas with one version cannot each win some shards. The others follow when it has accepted.
  void declare(pending_declare wanted);
  /// Without a capacity, the reply has no turns.
  void respond(session& own, std::uint64_t id, std::optional<std::uint32_t> capacity = {});
  void leave(session& own);
  void renew_proposals(std::uint64_t now_ms);
  void visit(const std::string& worker, std::uint64_t now_ms);
  // These two return when they must be called again, even without an input.
  [[nodiscard]] std::uint64_t serve(session& own, std::uint64_t now_ms);
  [[nodiscard]] std::uint64_t send(const std::string& worker, session& own, std::uint64_t node,
                                   std::uint64_t now_ms);

  const std::uint32_t shard_count_;
  std::uint64_t requests_ = 0;
  std::map<std::string, session> sessions_;
  std::set<std::pair<std::uint64_t, std::string>> due_;  ///< workers, by their next visit
  std::vector<std::uint64_t> nodes_;
  std::map<std::uint64_t, pending_take> takes_;
  std::map<std::uint64_t, proposal> proposals_;
  std::uint64_t renew_ms_ = never_ms;  ///< no proposal needs a renewal before
  std::map<std::uint64_t, pending_declare> declares_;
  std::map<std::uint64_t, std::uint32_t> shards_by_node_;  ///< led, by its last response
  std::uint64_t reachable_shards_ = 0;
  std::uint64_t incomplete_since_ms_ = never_ms;
  std::size_t committing_bytes_ = 0;
  relay_output out_;
};

}  // namespace troupe::durable
