// How the two ends of a connection introduce themselves.
#include "codec/credentials.hpp"
#include "codec/hello.hpp"
#include "codec/rescue_notice.hpp"
#include "tests/fuzz/demands.hpp"
#include "tests/fuzz/forms.hpp"

using namespace troupe;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const auto [form, rest] = fuzz::split_form<fuzz::hello_form>(fuzz::view_of(data, size));
  const auto encode = [](const auto& h) { return codec::encode(h); };
  if (form == fuzz::hello_form::hello) {
    fuzz::demand_form(rest, codec::decode_hello, encode);
    fuzz::demand_form(rest, codec::decode_proof, encode);
    if (const auto by = codec::decode_credentials(rest)) {
      fuzz::demand(
          codec::decode_credentials(codec::encode(codec::hello{}, *by))->secret == by->secret,
          "credentials survive their encoding");
    }
  } else {
    fuzz::demand_form(rest, codec::decode_hello_reply, encode);
    if (const auto reply = codec::decode_hello_reply(rest); reply && !reply->rescue.empty()) {
      fuzz::demand_form(reply->rescue, codec::decode_rescue_notice, codec::encode_rescue_notice);
    }
  }
  return 0;
}
