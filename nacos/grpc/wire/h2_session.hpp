// h2_session: the calls of one client, out of the bytes of an HTTP/2 connection and back into them,
// and the limits that keep a client harmless. Knows neither sockets nor clocks, nor what messages
// say.
//
// One thread at a time. Bounds: those of h2_limits, and the memory that messages may take. Whoever
// breaks HTTP/2, or floods, is over at once; whoever goes beyond another limit has that call
// refused.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "nacos/grpc/message.hpp"
#include "nacos/grpc/wire/client_memory.hpp"
#include "nacos/grpc/wire/outgoing.hpp"

struct nghttp2_session;

namespace troupe::grpc {

struct h2_limits {
  std::size_t message_bytes_max = 32U << 20U;
  std::size_t header_bytes_max = 16U << 10U;  ///< of one call, each header with 32 more
  /// Open at a time, and handed out without an answer: who cancels a call has still caused its
  /// work.
  std::size_t calls_max = 1'000;
  std::chrono::milliseconds message_timeout{60'000};  ///< for a message that has begun to arrive
  std::chrono::milliseconds write_timeout{60'000};    ///< for a message that waits to be read
};

/// How a call ends, https://github.com/grpc/grpc/blob/master/doc/statuscodes.md.
enum class call_status : std::uint8_t {
  ok = 0,
  resource_exhausted = 8,
  failed_precondition = 9,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
};

using call_id = std::int32_t;

struct arrival {
  enum class kind : std::uint8_t {
    streamed,
    requested,     ///< to be answered once
    stream_ended,  ///< without a message
  };
  kind what;
  call_id call;
  message said;
  client_claim memory;  ///< of what was said, until it is answered
};

class h2_session {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  /// `incoming` counts what arrives, and must outlive it.
  h2_session(const h2_limits& limits, client_memory& incoming);
  ~h2_session();
  h2_session(const h2_session&) = delete;
  h2_session& operator=(const h2_session&) = delete;

  void receive(std::string_view bytes, time_point now);
  /// What happened since the last time. The first message of a stream stands before all requests.
  [[nodiscard]] std::vector<arrival> take_arrivals();

  /// Whether the client still waits for it or not.
  void answer(call_id call, outgoing m);
  /// Nothing happens without a stream.
  void push(outgoing m);
  /// What was pushed and has not begun to be written is dropped.
  void end_stream(call_status status);
  void ping();

  /// Appends what there is to write until `to` has so many bytes.
  void write_to(std::string& to, std::size_t bytes_goal);

  /// Gives up requests that take too long to arrive. False: the client does not read, or stopped
  /// within a message on its stream, and is to be dropped.
  [[nodiscard]] bool keep_time(time_point now);
  /// The stream has failed, or another is wanted after it: the client has to connect anew.
  [[nodiscard]] bool is_spent() const { return spent_; }
  /// Nothing will be read or written any more.
  [[nodiscard]] bool is_over() const;

 private:
  struct call;
  struct callbacks;
  struct free_session {
    void operator()(nghttp2_session* h2) const;
  };

  // While bytes are received, for one call each.
  void opened(call& c);
  void received(call& c, std::string_view bytes);
  void completed(call& c, std::string_view payload);
  void all_received(call& c);
  void closed(call& c);

  void request(call& c);
  /// Answers with an ErrorResponse, or ends the stream.
  void refuse(call& c, std::string_view why);
  void end(call& c, call_status status, std::string_view why = {});
  void respond(call& c);
  void resume(call& c);
  void stream_over();

  const h2_limits limits_;
  client_memory& incoming_;
  std::unique_ptr<nghttp2_session, free_session> h2_;
  std::unordered_map<call_id, std::unique_ptr<call>> calls_;
  call* stream_ = nullptr;
  std::vector<arrival> arrivals_;
  std::size_t in_work_ = 0;  ///< requests without an answer
  time_point now_;           ///< of the bytes that are being received
  bool had_stream_ = false;
  bool stream_has_spoken_ = false;
  bool spent_ = false;
  bool broken_ = false;
};

}  // namespace troupe::grpc
