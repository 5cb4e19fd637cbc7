// The rows, commands, queries and replies of the channels, and the stamp in front of a command.
#include "codec/time_stamp.hpp"
#include "tests/codec/channel_samples.hpp"
#include "tests/fuzz/demands.hpp"

using namespace troupe;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const auto input = fuzz::view_of(data, size);
  if (const auto stamped = codec::decode_stamped(fuzz::borrowed(input))) {
    fuzz::demand(codec::encode_stamped(*stamped).view() == input, "a stamp is encoded as it came");
  }
  const auto split = fuzz::split_form<samples::channel_form>(input);
  samples::with_channel_codec(split.form, [&](auto decode, auto encode) {
    return fuzz::demand_form(split.rest, decode, encode);
  });
  return 0;
}
