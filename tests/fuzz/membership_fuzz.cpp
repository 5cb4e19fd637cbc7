// Address books, rosters, foundings, peer reports, and what an operator asks to change.
#include "codec/configuration_context.hpp"
#include "codec/founding.hpp"
#include "codec/membership.hpp"
#include "tests/fuzz/demands.hpp"
#include "tests/fuzz/forms.hpp"

using namespace troupe;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const auto [form, rest] = fuzz::split_form<fuzz::membership_form>(fuzz::view_of(data, size));
  switch (form) {
    case fuzz::membership_form::book:
      fuzz::demand_form(rest, codec::decode_book, codec::encode_book);
      fuzz::demand_form(rest, codec::decode_context, codec::encode_context);
      break;
    case fuzz::membership_form::change:
      fuzz::demand_form(rest, codec::decode_change, codec::encode_change);
      break;
    case fuzz::membership_form::foundings:
      // A group's record of 8 bytes may refer to three lists of 1,024 members.
      fuzz::demand_form(rest, codec::decode_founding_state, codec::encode_founding_state,
                        {16'384, 131'072});
      break;
    case fuzz::membership_form::peer_report:
      fuzz::demand_form(rest, codec::decode_peer_report, codec::encode_peer_report);
      break;
    default:
      fuzz::demand_form(rest, codec::decode_roster, codec::encode_roster);
  }
  return 0;
}
