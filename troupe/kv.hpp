// kv: a client of the key-value store, with TTLs, transactions and watches. Independent of HTTP.
// builtin.hpp has the plain requests.
//
// Callbacks run on any thread and must not block. Do not wait for a future in a callback.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>

#include "processors/kv/messages.hpp"
#include "troupe/call.hpp"
#include "troupe/outcome.hpp"

namespace troupe {

class client;
class node;
namespace durable {
class app_client;
}

namespace kv = processors::kv;

/// Cheap to copy and thread-safe. A request is retried until it has a result or its timeout passes,
/// and a write takes effect at most once. After outcome_unknown it may have taken effect; see
/// call_options::idempotency_key. After any other error it has not.
///
/// Every server has the store; on a plain node, add processors::key_value. A class that is derived
/// from that one serves only the plain requests of builtin.hpp, so use it on all nodes or on none.
class kv_client {
 public:
  template <class T>
  using callback = std::function<void(outcome<T>)>;
  using watcher = std::function<void(outcome<kv::event>, const cursor&)>;

  explicit kv_client(client& through);
  explicit kv_client(node& through);
  /// Internal.
  explicit kv_client(std::shared_ptr<durable::app_client> through);

  /// Linearizable. An absent key is not an error: test entry::exists().
  [[nodiscard]] std::future<outcome<kv::entry>> get(std::string key,
                                                    const call_options& options = {}) const;
  void list(const kv::range& wanted, const call_options& options, callback<kv::page> done) const;
  [[nodiscard]] std::future<outcome<kv::page>> list(const kv::range& wanted,
                                                    const call_options& options = {}) const;

  /// Returns the new version and deadline. Without `ttl` the key stays, even if it had a TTL.
  [[nodiscard]] std::future<outcome<kv::entry>> put(
      std::string key, std::string value, std::optional<std::chrono::milliseconds> ttl = {},
      const call_options& options = {}) const;
  /// Returns the version that it deleted, if the key existed.
  [[nodiscard]] std::future<outcome<kv::entry>> erase(std::string key,
                                                      const call_options& options = {}) const;
  /// A condition that does not hold is not an error: test transaction_result::succeeded.
  void transact(const kv::transaction& wanted, const call_options& options,
                callback<kv::transaction_result> done) const;
  [[nodiscard]] std::future<outcome<kv::transaction_result>> transact(
      const kv::transaction& wanted, const call_options& options = {}) const;

  /// Get it, then read, then watch from it, to miss no change. Like a watch, it makes the store
  /// record events from now on.
  [[nodiscard]] std::future<outcome<cursor>> current_cursor(const call_options& options = {}) const;
  /// Calls `each` for every event after `from`, in order and one at a time, through any failover.
  /// An error is the last call: cursor_expired, invalid_argument, refused or shutting_down.
  [[nodiscard]] subscription watch_prefix(std::string prefix, const cursor& from,
                                          watcher each) const;
  [[nodiscard]] subscription watch_key(std::string key, const cursor& from, watcher each) const;

 private:
  [[nodiscard]] std::future<outcome<kv::entry>> run(kv::step only,
                                                    const call_options& options) const;

  std::shared_ptr<durable::app_client> store_;
};

}  // namespace troupe
