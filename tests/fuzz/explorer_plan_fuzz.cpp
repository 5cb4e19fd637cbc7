// The plan files of the explorer.
#include "durable/testing/explore/plan.hpp"
#include "tests/fuzz/demands.hpp"

using namespace troupe;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto parsed = durable::explorer::parse_plan(fuzz::view_of(data, size));
  if (!parsed) return 0;
  const auto text = to_text(*parsed);
  const auto again = durable::explorer::parse_plan(text);
  fuzz::demand(again && *again == *parsed, "a plan is equal after another round", text);
  return 0;
}
