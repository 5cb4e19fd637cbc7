// app_client: the untyped client of one app, on which troupe::ref is built: calls that are retried
// and take effect once, queries, and the polls behind watches. Independent of actor types, clocks
// and sockets.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "durable/api/actor_filter.hpp"
#include "durable/api/scheduler.hpp"
#include "durable/encoding/type_info.hpp"
#include "durable/protocol.hpp"
#include "troupe/call.hpp"
#include "troupe/group.hpp"
#include "troupe/outcome.hpp"

namespace troupe {
class client;
class node;
}  // namespace troupe

namespace troupe::durable {

class shard_map;

struct encoded_message {
  std::string name;
  std::string bytes;
  error failure{};  ///< set if the message could not be encoded; sending it then fails with this
};

encoded_message encode_message(const type_info& type, const void* message);
encoded_message encode_start_signal(encoded_message input, encoded_message signal);
/// For a start, with or without a signal.
encoded_message encode_start_again(encoded_message start);

using encoded_reading = reading<std::string>;
using reading_callback = std::function<void(outcome<encoded_reading>)>;

/// Thread-safe if its group and scheduler are. See troupe::ref for the behaviour of each function.
/// Requests in flight do not need this object.
class app_client {
 public:
  /// `app` is the group with the app's name, which exists only if the app has one shard. Without
  /// `shards` the client has its own map.
  app_client(group app, std::shared_ptr<scheduler> timing, std::shared_ptr<shard_map> shards = {});

  void call(const actor_address& to, encoded_message command, const call_options& options,
            reading_callback done) const;
  void query(const actor_address& to, encoded_message query, const call_options& options,
             reading_callback done) const;
  void wait_until(const actor_address& to, encoded_message query,
                  std::function<bool(std::string_view result)> is_done,
                  std::chrono::milliseconds timeout, reading_callback done) const;
  /// See troupe::actors_of.
  void list(const type_info& actor, const actor_filter& wanted,
            std::function<void(outcome<actors_reply>)> done) const;
  /// `each` returns false to end the watch.
  [[nodiscard]] subscription watch(
      const actor_address& to, const cursor& from,
      std::function<bool(outcome<std::string> event, cursor at)> each) const;

 private:
  class poller;
  class state_wait;
  class event_watch;

  /// A handler's rejection arrives as an error.
  void run_query(const actor_address& to, encoded_message query, std::chrono::milliseconds timeout,
                 std::function<void(outcome<call_reply>)> done) const;

  group app_;
  std::shared_ptr<scheduler> timing_;
  std::shared_ptr<shard_map> shards_;
};

/// With real time. Defined in durable/host/connect.cpp.
std::shared_ptr<app_client> connect(client& through, const std::string& app);
std::shared_ptr<app_client> connect(node& through, const std::string& app);

}  // namespace troupe::durable
