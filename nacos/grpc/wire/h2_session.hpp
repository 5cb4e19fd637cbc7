// h2_session: converts between the bytes of an HTTP/2 connection and one client's calls, and
// enforces the per-client limits. Independent of sockets, clocks and message contents.
//
// One thread at a time. Limits: h2_limits and the memory budget for messages. A protocol violation
// or a flood ends the session immediately; exceeding any other limit rejects only that call.
//
// With `--path /Request/request`, 7 of h2spec's 145 cases fail. Five send on a closed stream, which
// is forgotten at once to save 250 KB per busy connection. Two expect a body for a request without
// a message.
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
  std::size_t header_bytes_max = 16U << 10U;  ///< per call, plus 32 bytes per header
  /// Applies to open calls and to dispatched calls without a response: a cancelled call still
  /// causes work.
  std::size_t calls_max = 1'000;
  std::chrono::milliseconds message_timeout{60'000};  ///< to finish receiving a message
  std::chrono::milliseconds write_timeout{60'000};    ///< for the client to read a message
};

/// The status of a call: https://github.com/grpc/grpc/blob/master/doc/statuscodes.md.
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
    requested,     ///< needs exactly one response
    stream_ended,  ///< without a message
  };
  kind what;
  call_id call;
  message said;
  client_claim memory;  ///< of the request, until the response
};

class h2_session {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  /// `incoming` accounts for received messages and must outlive the session.
  h2_session(const h2_limits& limits, client_memory& incoming);
  ~h2_session();
  h2_session(const h2_session&) = delete;
  h2_session& operator=(const h2_session&) = delete;

  void receive(std::string_view bytes, time_point now);
  /// The events since the last call. A stream's first message precedes all requests.
  [[nodiscard]] std::vector<arrival> take_arrivals();

  /// Also required for a call that the client has cancelled.
  void answer(call_id call, outgoing m);
  /// Does nothing without a stream.
  void push(outgoing m);
  /// Drops pushed messages that have not started to be written.
  void end_stream(call_status status);
  void ping();

  /// Appends pending output until `to` holds `bytes_goal` bytes.
  void write_to(std::string& to, std::size_t bytes_goal);

  /// Aborts requests that take too long to arrive. Returns false if the client must be
  /// disconnected: it does not read, or it stalled within a stream message.
  [[nodiscard]] bool keep_time(time_point now);
  /// The stream failed or the client asked for a second one, so the client must reconnect.
  [[nodiscard]] bool is_spent() const { return spent_; }
  /// Nothing more will be read or written.
  [[nodiscard]] bool is_over() const;

 private:
  struct call;
  struct callbacks;
  struct free_session {
    void operator()(nghttp2_session* h2) const;
  };

  // Called per call while bytes are received.
  void opened(call& c);
  void received(call& c, std::string_view bytes);
  void completed(call& c, std::string_view payload);
  void all_received(call& c);
  void closed(call& c);

  void request(call& c);
  /// Responds with an ErrorResponse, or ends the stream.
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
  std::size_t in_work_ = 0;        ///< requests without a response
  time_point now_;                 ///< when the current bytes were received
  std::string* output_ = nullptr;  ///< valid during write_to()
  std::size_t output_bytes_goal_ = 0;
  bool had_stream_ = false;
  bool stream_has_spoken_ = false;
  bool spent_ = false;
  bool broken_ = false;
};

}  // namespace troupe::grpc
