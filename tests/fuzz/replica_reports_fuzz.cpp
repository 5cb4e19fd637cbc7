// Control entries, and what nodes report to each other about their replicas. Each decoder gets
// every input.
#include "codec/control.hpp"
#include "codec/replica_report.hpp"
#include "codec/state_hash.hpp"
#include "tests/fuzz/demands.hpp"

using namespace troupe;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto bytes = fuzz::view_of(data, size);
  fuzz::demand_form(bytes, codec::decode_control, codec::encode_control);
  fuzz::demand_form(bytes, codec::decode_hash_request, codec::encode_hash_request);
  fuzz::demand_form(bytes, codec::decode_hash_reply, codec::encode_hash_reply);
  fuzz::demand_form(bytes, codec::decode_halt_reply, codec::encode_halt_reply);
  fuzz::demand_form(bytes, codec::decode_group_control, codec::encode_group_control);
  fuzz::demand_form(bytes, codec::decode_report_request, codec::encode_report_request);
  fuzz::demand_form(bytes, codec::decode_report_batch, codec::encode_report_batch);
  return 0;
}
