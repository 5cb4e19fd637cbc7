// payload: a hand-written codec for the five fields of Nacos's protobuf envelope. Independent of
// gRPC and of the body's contents.
//
//   Payload   metadata = 2: Metadata    body = 3: Any
//   Metadata  type = 3: text            headers = 7: map of texts    clientIp = 8: text
//   Any       value = 2: bytes
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "nacos/grpc/message.hpp"

namespace troupe::grpc {

/// An empty header takes two bytes on the wire and 50 times as much in memory.
constexpr std::size_t headers_max = 1'000;
/// Counts known and unknown fields at all depths, which are parsed before authentication.
constexpr std::size_t fields_max = 4'096;

/// Skips unknown fields. Returns nothing for invalid protobuf or too many headers or fields.
std::optional<message> decode_payload(std::string_view bytes);

[[nodiscard]] std::size_t payload_size(const message& m);
/// Appends all that precedes the body, which is the end of a payload.
void append_payload_head(std::string& to, const message& m);
void append_payload(std::string& to, const message& m);

}  // namespace troupe::grpc
