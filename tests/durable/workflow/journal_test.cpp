// The bytes of a journal.
#include "durable/workflow/journal.hpp"

#include <catch2/catch.hpp>

#include "durable/app_definition.hpp"

namespace troupe::durable::journal_test {

using namespace std::string_literals;

const auto golden =
    "\x01\x02\x03\x04\x05\x06\x00\x07\xa1P\xa1p\x08\x91\x01\xc4\x01i\xc4\x00"  // header
    "\x01\x02\xa1m\xa0\xa0\xc4\x01x\x09\x0a\x00"                               // effect
    "\x02\x01\x03\x0b\xc4\x01y\x00"                                            // uncertain
    "\x06\x01\x0c\xc3"                                                         // retry
    "\x03\xa1s\xc4\x01z\x0d"                                                   // signal
    "\x01\x04\xa1s\xa0\xa0\xc4\x00\x00\x0e\x00"                                // its step
    "\x04\x02\x01"                                                             // take
    "\x05\x0f"s;                                                               // cancellation

TEST_CASE("a journal has the documented bytes") {
  journal written;
  written.header() = {2, 3, 4, 5, 6, 0, {7, "P", "p"}, 8, {1}};
  written.begin(journal_form::single_field, "i", 6);
  using enum record_kind;
  written.append({step, 0, 10, 0, as_how(step_kind::effect), 9, 0, "m", "", "", "x"});
  written.append({result, 0, 11, 1, as_how(step_state::uncertain), 0, 0, "", "", "", "y"});
  written.append({repeat, record_flag::keeps_place, 0, 1, 0, 12});
  written.append({signal, 0, 13, 0, 0, 0, 0, "s", "", "", "z"});
  written.append({step, 0, 14, 0, as_how(step_kind::signal), 0, 0, "s"});
  written.append({take, 0, 0, 2, 0, 1});
  written.append({cancellation, 0, 15});
  CHECK(written.save() == golden);

  journal read(golden);
  CHECK(read.step(1).id == 12);
  CHECK(read.step(1).place.number == 2);
  CHECK(read.step(2).payload == "z");
  CHECK(read.cancellation().number == 7);
  CHECK(read.save() == golden);
}

TEST_CASE("a journal with a changed byte is read, or reported as damaged") {
  int damaged = 0;
  for (std::size_t at = 0; at < golden.size(); ++at) {
    for (const char byte : {'\x00', '\x03', '\x7f', '\xc5', '\xff'}) {
      auto changed = golden;
      changed[at] = byte;
      try {
        const journal read(changed);
      } catch (const handler_failure&) {
        ++damaged;
      }
    }
  }
  CHECK(damaged > 100);
}

}  // namespace troupe::durable::journal_test
