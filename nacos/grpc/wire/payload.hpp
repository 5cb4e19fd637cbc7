// payload: the bytes of a message as Nacos's protobuf has them: five fields, read and written by
// hand. Knows neither gRPC nor what a body says.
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

/// An empty header takes two bytes, and fifty times as much once it is read.
constexpr std::size_t headers_max = 1'000;
/// At all depths together, known or not: they are read before the sender is known.
constexpr std::size_t fields_max = 4'096;

/// Unknown fields are skipped. Nothing: it is not protobuf, or has too many headers or fields.
std::optional<message> decode_payload(std::string_view bytes);

[[nodiscard]] std::size_t payload_size(const message& m);
void append_payload(std::string& to, const message& m);

}  // namespace troupe::grpc
