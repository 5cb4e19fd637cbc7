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
  written.header() = {2, 3, 4, 5, 6, 0, 7, "P", "p", 8, {1}, "i"};
  written.add_step({.kind = step_kind::effect, .name = "m", .arguments = "x"}, 9, 10, 0);
  written.add_result(1, step_state::uncertain, 11, "y");
  written.add_retry(1, 12, true);
  written.add_signal("s", "z", 13);
  written.add_step({.kind = step_kind::signal, .name = "s"}, 0, 14, 0);
  written.take_signal(2, *written.first_queued("s"));
  written.add_cancellation(15);
  CHECK(written.encode() == golden);

  const journal read(golden);
  CHECK(read.find_pending(12) == 1);
  CHECK(read.step(1).place.number == 2);
  CHECK(read.step(2).payload == "z");
  CHECK(read.cancellation().number == 7);
  CHECK(read.encode() == golden);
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
