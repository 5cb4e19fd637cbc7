// How a call's trace reaches its messages, timers and effects.
#include <catch2/catch.hpp>

#include "durable/trace_link.hpp"
#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::shard_test {
namespace {

const std::string test_traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

void call_traced(test_shard& s, std::vector<step> steps) {
  auto call = test_shard::call_of("a", std::move(steps));
  call.trace = first_trace_link(test_traceparent);
  s.call(call);
}

bool is_child(const std::string& link, const handler_report& of) {
  return parent_in(link) ==
         codec::trace_context{test_traceparent.substr(3, 32), hex_of_number(of.span)};
}

}  // namespace

TEST_CASE("each handler of a traced call is a child of the one that caused it") {
  test_shard s;
  call_traced(s, {{verb::request, "b", 0, {{verb::set_timer, "t", 5, {{verb::effect, "x"}}}}}});
  const auto first = s.summary.handlers;
  REQUIRE(first.size() == 3);  // the call, the request and its response
  CHECK(parent_in(first[0].trace).value().span_id == "b7ad6b7169203331");
  CHECK(is_child(first[1].trace, first[0]));
  CHECK(is_child(first[2].trace, first[1]));
  CHECK(first[0].span != first[1].span);

  s.restart(probe_app());
  s.tick(5);
  const auto timer = s.summary.handlers.at(0);
  CHECK(is_child(timer.trace, first[1]));
  s.call("c", {{verb::effect, "untraced"}});
  const auto effects = s.effects();
  REQUIRE(effects.size() == 2);
  CHECK(is_child(effects[0].trace, timer));
  CHECK(effects[1].trace.empty());
  s.apply(effect_done_command{effects[0].id, effects[0].effect_key, {}, "\xa0"});
  CHECK(is_child(s.summary.handlers.at(0).trace, timer));
}

TEST_CASE("a trace that is not sampled reaches an effect unchanged, from level 3 on") {
  const auto unsampled = test_traceparent.substr(0, 54) + '0';
  const bool has_level_3 = GENERATE(false, true);
  shard_at_level_2 s;
  if (has_level_3) s.level = codec::group_level::level_3;
  auto call = test_shard::call_of("a", {{verb::send, "b", 0, {{verb::effect}}}});
  call.trace = first_trace_link(unsampled);
  s.call(call);
  const auto link = s.effects().at(0).trace;
  CHECK(link == (has_level_3 ? unsampled + '\x02' : ""));
  CHECK(traceparent_in(link) == (has_level_3 ? unsampled : ""));
  CHECK_FALSE(is_sampled(link));
}

TEST_CASE("the trace of an endless exchange ends") {
  test_shard s;
  call_traced(s, {{verb::bounce, "a"}});
  CHECK_FALSE(s.summary.handlers.at(trace_depth_max - 1).trace.empty());
  CHECK(s.summary.handlers.at(trace_depth_max).trace.empty());
}

TEST_CASE("a trace link has its golden bytes, and only a valid traceparent makes one") {
  const auto link = first_trace_link(test_traceparent);
  const auto stored = "\xc4\x38" + test_traceparent + '\0';
  CHECK(encode(call_command{.trace = link}) == encode(call_command{}) + stored);
  CHECK_THAT(encode_reply(work_reply{{{.trace = link}}}),
             Catch::StartsWith(std::string("\x91\xdc\x00\x13", 4)) && Catch::Contains(stored));
  CHECK(next_trace_link(link, 0x1f, false) ==
        test_traceparent.substr(0, 36) + "000000000000001f-01\x01");
  CHECK(first_trace_link(test_traceparent.substr(0, 54) + 'g').empty());
  CHECK(first_trace_link(test_traceparent.substr(0, 54)).empty());
  CHECK(next_trace_link(std::string(trace_link_bytes, '\n'), 1, true).empty());
  CHECK_FALSE(decode_command(encode(call_command{.trace = "short"})));
}

}  // namespace troupe::durable::shard_test
