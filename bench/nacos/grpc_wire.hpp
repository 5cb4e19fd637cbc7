// grpc_wire: the few encodings of HTTP/2, gRPC and protobuf that a Nacos client must write.
// Independent of sockets, and of the server's code, so that the two cannot share a bug.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::bench::nacos {

// RFC 9113 §6.
enum class frame_type : std::uint8_t {
  data = 0,
  headers = 1,
  reset = 3,
  settings = 4,
  ping = 6,
  goaway = 7,
  window_update = 8,
};
constexpr std::uint8_t flag_end_stream = 1;
constexpr std::uint8_t flag_ack = 1;
constexpr std::uint8_t flag_end_headers = 4;
constexpr std::size_t frame_header_bytes = 9;
/// A flag for compression and a length precede each gRPC message.
constexpr std::size_t message_header_bytes = 5;

struct frame {
  frame_type type;
  std::uint8_t flags;
  std::uint32_t stream;
  std::string_view body;
};

std::string big_endian(std::uint32_t number);
/// Reads the first four bytes.
std::uint32_t read_big_endian(std::string_view bytes);
void append_frame(std::string& out, const frame& f);

/// The HPACK block of a gRPC request. `is_indexed` adds its fields to the dynamic table.
std::string request_headers(std::string_view path, bool is_indexed);
/// Repeats the indexed request_headers().
constexpr std::string_view repeated_headers = "\x83\x86\xc1\xc0\xbf\xbe";

/// A gRPC message that holds a Nacos payload.
std::string grpc_message(std::string_view type, std::string_view json);
/// The size of the first gRPC message with its header, or 0 if it is incomplete.
std::size_t first_message_bytes(std::string_view bytes);

}  // namespace troupe::bench::nacos
