// What a worker sends. Each input is read as a registration and as an exchange.
#include "durable/workers/exchange_json.hpp"
#include "tests/fuzz/demands.hpp"

using namespace troupe;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const auto app = std::make_shared<const durable::registration>(
      durable::parse_registration("a", R"({"actors":{"T":{"event":"json",
        "fields":{"f":{"type":{"list":"double"}}},
        "handlers":{"h":{"kind":"api","params":{"p":{"type":"int64"}},"result":"string"}}}}})")
          .value());
  const auto text = fuzz::view_of(data, size);
  if (const auto parsed = durable::parse_registration("a", text)) {
    fuzz::demand(durable::decode_schema(parsed->encoded_schema).has_value(),
                 "a shard accepts the schema of a registration", text);
  }
  const auto sent = durable::parse_exchange(text, [](const std::string& /*name*/) { return app; });
  if (!sent) return 0;
  for (const auto& one : sent->request.finished) {
    const auto command = durable::command_of({{one.turn}});
    fuzz::demand(durable::decode_turns<durable::finished_turns>(command.turns).has_value(),
                 "a shard can read a worker's results", text);
  }
  return 0;
}
