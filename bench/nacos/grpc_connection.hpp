// grpc_connection: one Nacos client's HTTP/2 connection, with its calls and its stream of pushes.
// Independent of the loads. It never decodes headers: a failed call has no successful message.
#pragma once

#include <cstdint>
#include <deque>
#include <map>

#include "bench/nacos/event_loop.hpp"
#include "bench/nacos/grpc_wire.hpp"

namespace troupe::bench::nacos {

class grpc_connection final : public connection {
 public:
  grpc_connection(event_loop& loop, std::string endpoint);

  /// `request` is a grpc_message().
  void call(std::string_view request, on_response done) override;
  /// Opens the stream that a server requires before it accepts calls, and acknowledges its pushes.
  void open_push_stream(std::string_view setup_request);

  /// Receives each pushed service list.
  std::function<void(std::string_view)> on_list;

 private:
  struct open_call {
    /// 0 marks a free slot.
    std::uint32_t stream = 0;
    double began_s = 0;
    std::string body;
    on_response done;
  };
  struct unsent_data {
    std::uint32_t stream;
    std::string bytes;
  };
  static constexpr std::int64_t initial_window_bytes = 65'535;

  std::size_t consume(std::string_view input) override;
  void handle(const frame& f);
  void handle_settings(std::string_view body);
  void handle_stream_frame(const frame& f);
  void handle_push(std::string_view push);
  std::uint32_t open_stream(std::string_view headers);
  open_call* find_call(std::uint32_t stream);
  void send_data(std::uint32_t stream, std::string_view bytes);
  void send_unsent();

  std::uint32_t next_stream_ = 1;
  std::uint32_t push_stream_ = 0;
  std::int64_t window_bytes_ = initial_window_bytes;
  std::int64_t stream_window_bytes_ = initial_window_bytes;
  /// How much of its window a stream has used, if it is still sending.
  std::map<std::uint32_t, std::int64_t> used_bytes_;
  std::size_t received_bytes_ = 0;
  std::deque<unsent_data> unsent_;
  /// A deque, because a callback may add a call while its own slot is in use.
  std::deque<open_call> calls_;
  std::string pushed_;
};

}  // namespace troupe::bench::nacos
