// At level 3, a replica must write exactly what one of the release 92343b49 writes.
#include <catch2/catch.hpp>
#include <memory>
#include <string>

#include "codec/checksum.hpp"
#include "tests/durable/shard/test_shard.hpp"
#include "troupe/workflow.hpp"

namespace troupe::durable::released_bytes_test {

using namespace std::chrono_literals;

struct plan {
  int way = 0;
  TROUPE_FIELDS(plan, way)
};
struct hint {
  std::string text{};
  TROUPE_FIELDS(hint, text)
};
/// The test ends it as `end` says: "ok", "rejected" or "uncertain".
struct task {
  std::string end{};
  std::size_t size = 0;
  using result = std::string;
  TROUPE_FIELDS(task, end, size)
};

struct judge {
  TROUPE_FIELDS(judge)
  using api = list<hint>;
  static outcome<int> on(context& /*c*/, const hint& m) {
    if (m.text == "bug") throw std::logic_error("a bug");
    if (m.text == "no") return reject("no");
    return 1;
  }
};

struct flow {
  TROUPE_FIELDS(flow)
  using signals = list<hint>;

  static std::string run(workflow& w, const plan& given) {
    w.log("begins");
    w.send<judge>("j", hint{std::string(5000, 'x') + std::to_string(w.random())});
    static_cast<void>(w.call<judge>("j", hint{"no"}));
    switch (given.way) {
      case 0:
        return std::to_string(w.call<judge>("j", hint{"bug"}).get());
      case 1:
        return w.effect(task{"uncertain"}).get();
      case 2:
        return w.effect(task{"rejected"}).get();
      case 3:
        w.signal<hint>().get();
        w.restart(plan{8});
      case 4:
        return w.child<flow>(w.key() + "c", plan{8}).get();
      case 5:
        return w.child<flow>(w.key() + "c", plan{2}).get();
      case 6:
        w.effect(task{"ok", 600'000}).get();
        return w.effect(task{"ok", 600'000}).get().substr(0, 1);
      case 7:
        for (;;) static_cast<void>(w.sleep(1h));
      default:
        try {
          while (w.signal<hint>().get_for(1h)) w.sleep(1s).get();
          return "timed out";
        } catch (const run_cancelled&) {
          return w.effect(task{"ok", 1}).get();
        }
    }
  }
};

TEST_CASE("at level 3, runs write the same bytes as in the last release") {
  const auto defined = app("flows").actors<judge>().workflows<flow>().effect<task>(
      [](const task&, const attempt&) { return std::string(); });
  auto released = std::make_shared<app_definition>(*defined.definition().value());
  for (const auto marker : {stop_rule_name, strict_rule_name}) {
    released->actors.at("flow").handlers.erase(std::string(marker));
    released->schema.actors.at("flow").handlers.erase(std::string(marker));
  }
  shard_test::test_shard s({}, released, true, 0, codec::group_level::level_3);
  std::uint64_t written = 0;
  const auto note = [&](const std::string& bytes) {
    written = codec::checksum64(std::to_string(written), bytes);
  };
  const auto settle = [&] {
    do {
      s.drain();
      for (const auto& [key, value] : s.state.keys()) note(key + value);
      for (const auto& effect : s.effects()) {
        const auto asked = decode_value<task>(effect.payload).value();
        s.apply(effect_done_command{
            effect.id, effect.effect_key,
            asked.end == "ok" ? error{} : error{error_code::refused, asked.end, {}},
            asked.end == "ok" ? encode_value(std::string(asked.size, 'x')) : "",
            asked.end == "rejected"});
      }
    } while (!s.effects().empty());
  };
  const auto call = [&](int way, const char* name, std::string message) {
    auto command = shard_test::test_shard::call_of(std::to_string(way), {});
    command.actor.type = "flow";
    command.name = name;
    command.message = std::move(message);
    note(s.apply(command).data);
    settle();
  };
  for (int way = 0; way < 10; ++way) {
    call(way, "start", encode_value(plan{way}));
    for (int i = 0; i < 2; ++i) call(way, "hint", encode_value(hint{"h"}));
    call(way, "resume", std::string(encoded_defaults));
    s.tick(2000);
    if (way != 9) call(way, "cancel", std::string(encoded_defaults));
  }
  for (const auto elapsed_ms : {3'600'000, 3'600'000, 8 * 24 * 3'600'000}) {
    s.tick(elapsed_ms);
    settle();
  }
  CHECK(written == 0x751c25077b3d7440U);  // from this test, built with 92343b49
}

}  // namespace troupe::durable::released_bytes_test
