// What gRPC clients send within a call: length-prefixed protobuf messages.
#include "nacos/grpc/wire/message_framing.hpp"
#include "nacos/grpc/wire/payload.hpp"
#include "tests/fuzz/demands.hpp"

using namespace troupe;

namespace {

constexpr std::size_t message_bytes_max = 1U << 20U;
/// A two-byte header becomes two strings in a vector that doubles; there are at most 1,000.
constexpr fuzz::memory_limit payload_memory{64, 256U << 10U};

std::string encode(const grpc::message& m) {
  std::string bytes;
  grpc::append_payload(bytes, m);
  fuzz::demand(bytes.size() == grpc::payload_size(m), "a payload has the size that was told");
  return bytes;
}

void check_payload(std::string_view bytes) {
  fuzz::demand_survival(
      bytes, grpc::decode_payload, encode, [](const auto&) {}, payload_memory);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  auto call = fuzz::view_of(data, size);
  check_payload(call);
  grpc::message_reader reader(message_bytes_max);
  while (!call.empty() && reader.put(call) == grpc::message_reader::outcome::whole) {
    check_payload(reader.take());
  }
  return 0;
}
