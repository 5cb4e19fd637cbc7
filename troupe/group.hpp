// group: a handle for sending commands and queries to a Raft group, wherever its leader is. Get one
// from node::group() or client::group(). Independent of CAF; caf.hpp offers it as a typed actor.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "raft/bytes.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"
#include "troupe/error.hpp"

namespace troupe {

using shared_bytes = raft::bytes;

namespace groups {
class write_trace;
using trace_ptr = std::shared_ptr<write_trace>;
}  // namespace groups

/// The outcome of a successful command or query.
struct response {
  shared_bytes data;      ///< the processor's reply::data; read it with view()
  /// The command's position in the log. For a query with query_options::after, the last index that
  /// its state had applied; for any other query, none.
  raft::log_index index;
  raft::term term;        ///< the term of that entry; none for a query
};

/// Prints the data in quotes.
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                             const response& shown) {
  return out << '"' << shown.data.view() << '"';
}

/// Test it like a pointer, then read `r->data.view()` or `r.error()`. Reading the value of an error
/// throws a std::bad_variant_access that names the error. Results, errors, codes and terms can be
/// written to a stream, so a test framework shows them.
using result = raft::expected<response, error>;

/// Called exactly once, from any thread. It must not block. An exception is logged and ignored.
using completion = std::function<void(result)>;

enum class consistency : std::uint8_t {
  linearizable,  ///< sees every write acknowledged before the query was sent; needs a leader
  local,         ///< sees what one node has applied, which may be stale; needs no leader
};

struct propose_options {
  /// After this time the result is outcome_unknown, unless the command is known not to be applied.
  std::chrono::milliseconds timeout{10'000};
  /// If set, the command fails with term_mismatch unless the leader is in this term.
  std::optional<raft::term> expected_term{};

  // Do not set these three. They are here so that they pass through a group_backend that wraps
  // another; without the first, a session's header would be applied as part of the command.

  /// Internal: the command starts with a session header.
  bool in_session = false;
  /// Internal: records the stages of the write; a client ignores it. The caller keeps it alive in a
  /// trace_ptr until the result arrives, so that these options remain a literal type.
  groups::write_trace* trace = nullptr;
  /// Internal: becomes command::caller; a client ignores it. It is copied before propose() returns.
  const std::string* caller = nullptr;
};

struct query_options {
  std::chrono::milliseconds timeout{5'000};
  troupe::consistency consistency = troupe::consistency::linearizable;
  /// If set, the query waits until the state has applied a later index than this, and its response
  /// has the index that it read. Pass that to the next query to wait for a change; start with 0.
  /// To read your own write from a follower, send a local query with the write's index minus 1.
  ///
  /// A wait keeps no group awake, and the bookkeeping of messages between groups does not end it.
  /// It never goes on in a later group of the same name; to keep an index from one query to the
  /// next, use group_identity::exact_name(). Apps and the key-value store reject it, because they
  /// have watches. Errors:
  ///   read_timed_out   the timeout has passed; with the reason `unchanged` if the state has not
  ///                    passed the index
  ///   unknown_group    the group was removed
  ///   no_leader        the node has found no leader for four election timeouts, even for a local
  ///                    query; a client then asks another node
  std::optional<raft::log_index> after{};
};

/// Carries a group's requests, inside a node or from a client. Implement it only to fake a group in
/// a test.
class group_backend {
 public:
  group_backend() = default;
  group_backend(const group_backend&) = delete;
  group_backend& operator=(const group_backend&) = delete;
  virtual ~group_backend() = default;

  virtual void propose(const std::string& group, shared_bytes command,
                       const propose_options& options, completion done) = 0;
  virtual void query(const std::string& group, shared_bytes request, const query_options& options,
                     completion done) = 0;
};

/// Cheap to copy and thread-safe. A command, a query and a reply may each have up to 16 MiB.
///
/// No function blocks, but waiting for a future does. If a future is created on an I/O thread of a
/// node or client, and all its I/O threads then stay blocked for 250 ms, the future fails with
/// outcome_unknown. The request itself continues.
class group {
 public:
  group(std::string name, std::shared_ptr<group_backend> backend)
      : name_(std::move(name)), backend_(std::move(backend)) {}

  [[nodiscard]] const std::string& name() const { return name_; }
  /// Identifies the node or client that carries the requests.
  [[nodiscard]] const group_backend* backend() const { return backend_.get(); }
  /// Another group of the same node or client.
  [[nodiscard]] group sibling(std::string name) const { return {std::move(name), backend_}; }

  /// Replicates `command` and passes it to processor::apply(). On success the command is durable on
  /// a majority. After an error that is_retriable() it was not applied. After outcome_unknown it
  /// may have been: retry only an idempotent command, or use a session (session.hpp).
  void propose(shared_bytes command, const propose_options& options, completion done) const {
    backend_->propose(name_, std::move(command), options, std::move(done));
  }
  /// The same with a future. Do not wait for it in a processor, a completion or an I/O thread.
  [[nodiscard]] std::future<result> propose(std::string command,
                                            const propose_options& options = {}) const;

  /// Passes `request` to processor::query(). A query changes nothing, so a retry is always safe.
  void query(shared_bytes request, const query_options& options, completion done) const {
    backend_->query(name_, std::move(request), options, std::move(done));
  }
  /// The same with a future. Do not wait for it in a processor, a completion or an I/O thread.
  [[nodiscard]] std::future<result> query(std::string request,
                                          const query_options& options = {}) const;

 private:
  std::string name_;
  std::shared_ptr<group_backend> backend_;
};

}  // namespace troupe
