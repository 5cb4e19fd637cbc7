// config_centre: what the operations of the configuration API share: how the group nacos_config is
// asked and told, and who waits on this node. Knows nothing of paths.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "http/wire/on_strand.hpp"
#include "http/wire/server_options.hpp"
#include "nacos/config/config_polls.hpp"
#include "nacos/config/config_table.hpp"
#include "nacos/operations/catch_up.hpp"
#include "nacos/operations/read_barrier.hpp"
#include "nacos/operations/refusal.hpp"
#include "nacos/state/configuration/configuration_queries.hpp"

namespace troupe::http {

class config_centre : public std::enable_shared_from_this<config_centre> {
 public:
  config_centre(view_ptr view, const server_options& options,
                std::shared_ptr<const config_table> table, std::shared_ptr<config_polls> polls);

  /// When, which request, from which node.
  [[nodiscard]] processors::stamp next_stamp();

  /// Continues, on the connection's strand, once this node has applied what was committed when it
  /// started; else answers 503. Before that it may lack configurations or have old ones, and
  /// clients that were told so would drop what they have.
  void when_current(const caller& by, std::function<void()> then);

  /// Continues, on the connection's strand, once this node shows whatever was committed when it
  /// began. Without a leader for a while it goes on as when_current(): what it shows may be old.
  void when_agreed(const caller& by, std::function<void()> then);

  /// Like when_agreed(), but responds with 503 instead of going on without a leader.
  void require(const caller& by, request_step then) const {
    catch_up_.require(by, std::move(then));
  }

  /// The first half of when_agreed(), with a check that concurrent reads share. If it has not
  /// passed, the caller must ask the group itself.
  void after_barrier(const exchange_ptr& call, read_barrier::continuation then) const;

  /// Continues on the connection's strand with what the group answered, or answers that it failed.
  void propose(const caller& by, std::string command,
               std::function<void(const processors::config::write_reply&)> then) const;

  /// Likewise with one configuration: as it was agreed when nothing is `wanted`, see when_agreed().
  /// `waited` is the time that the request has already waited for a leader.
  void get(const caller& by, std::optional<consistency> wanted,
           const processors::config::item_key& key,
           std::function<void(const processors::config::get_reply&, bool is_agreed)> then,
           std::chrono::milliseconds waited = {}) const;

  /// Likewise; `decode` reads the answer.
  template <class Reply>
  void ask(const caller& by, consistency wanted, std::string query,
           processors::config::decoded<Reply> (*decode)(std::string_view),
           std::function<void(const Reply&)> then) const {
    query_raw(by, wanted, std::move(query),
              [by, decode, then = std::move(then)](std::string_view bytes) {
                const auto reply = decode(bytes);
                reply ? then(*reply) : by.refuse(unreadable(reply.error()));
              });
  }

  /// What requests and answers of clients are counted in; may be null.
  [[nodiscard]] const std::shared_ptr<actors::memory_budget>& memory() const { return memory_; }
  /// The largest request body that this node accepts.
  [[nodiscard]] std::uint64_t body_bytes_max() const { return body_bytes_max_; }
  [[nodiscard]] const view_ptr& view() const { return view_; }
  [[nodiscard]] const config_table& table() const { return *table_; }
  [[nodiscard]] config_polls& polls() const { return *polls_; }

 private:
  static refusal unreadable(const codec::decode_error& why);
  void query_raw(const caller& by, consistency wanted, std::string query,
                 std::function<void(std::string_view)> then) const;
  void query_agreed(const caller& by, std::string query, std::chrono::milliseconds waited,
                    std::function<void(std::string_view, bool is_agreed)> then) const;

  view_ptr view_;
  raft::node_id node_;
  std::function<std::uint64_t()> now_ms_;
  std::shared_ptr<actors::memory_budget> memory_;
  std::uint64_t body_bytes_max_;
  std::chrono::milliseconds agreed_wait_;
  std::shared_ptr<const config_table> table_;
  std::shared_ptr<config_polls> polls_;
  read_barrier barrier_;
  catch_up catch_up_;
  std::atomic<bool> is_current_{false};  ///< once and for all
  mutable std::atomic<std::chrono::steady_clock::time_point> leaderless_until_{};
  /// Starts by chance, so that a restarted node does not use an id again.
  std::atomic<std::uint64_t> next_request_;
};

using config_centre_ptr = std::shared_ptr<config_centre>;

}  // namespace troupe::http
