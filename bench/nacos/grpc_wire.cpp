#include "bench/nacos/grpc_wire.hpp"

namespace troupe::bench::nacos {
namespace {

/// A length-delimited protobuf field.
std::string field(int number, std::string_view bytes) {
  std::string out(1, static_cast<char>(number << 3 | 2));
  auto size = bytes.size();
  for (; size > 127; size >>= 7) out += static_cast<char>(size | 128);
  return (out += static_cast<char>(size)).append(bytes);
}

}  // namespace

std::string big_endian(std::uint32_t number) {
  return {static_cast<char>(number >> 24), static_cast<char>(number >> 16),
          static_cast<char>(number >> 8), static_cast<char>(number)};
}

std::uint32_t read_big_endian(std::string_view bytes) {
  std::uint32_t number = 0;
  for (const char byte : bytes.substr(0, 4)) number = number << 8 | static_cast<std::uint8_t>(byte);
  return number;
}

void append_frame(std::string& out, const frame& f) {
  out += big_endian(static_cast<std::uint32_t>(f.body.size() << 8) |
                    static_cast<std::uint32_t>(f.type));
  out += static_cast<char>(f.flags);
  out.append(big_endian(f.stream)).append(f.body);
}

std::string request_headers(std::string_view path, bool is_indexed) {
  std::string block = "\x83\x86";  // POST and http, from the static table
  const auto add_literal = [&](std::string_view name, std::string_view value) {
    block += is_indexed ? '\x40' : '\0';
    (block += static_cast<char>(name.size())).append(name);
    (block += static_cast<char>(value.size())).append(value);
  };
  add_literal(":path", path);
  add_literal(":authority", "127.0.0.1");
  add_literal("content-type", "application/grpc");
  add_literal("te", "trailers");
  return block;
}

std::string grpc_message(std::string_view type, std::string_view json) {
  // Payload{metadata = 2: {type = 3, clientIp = 8}, body = 3: Any{value = 2}}
  const auto payload = field(2, field(3, type) + field(8, "127.0.0.1")) + field(3, field(2, json));
  return '\0' + big_endian(static_cast<std::uint32_t>(payload.size())) + payload;
}

std::size_t first_message_bytes(std::string_view bytes) {
  if (bytes.size() < message_header_bytes) return 0;
  const auto size = message_header_bytes + read_big_endian(bytes.substr(1));
  return size <= bytes.size() ? size : 0;
}

}  // namespace troupe::bench::nacos
