// protocol_samples: one value of each command, query and reply, with its bytes as hexadecimal text.
// The golden-byte test and the fuzzer's corpus share them.
#pragma once

#include <string>
#include <vector>

#include "durable/protocol.hpp"

namespace troupe::durable::shard_test {

struct protocol_sample {
  std::string name;
  std::string bytes;
  std::string golden;              ///< spaces are ignored
  std::size_t optional_bytes = 0;  ///< at the end; the rest is valid without them
};

inline std::vector<protocol_sample> protocol_samples() {
  const auto command = [](const char* name, const shard_command& value, const char* operation,
                          const char* fields) {
    auto bytes = encode(value);
    set_stamp(bytes, {1000, 7});
    return protocol_sample{
        name, bytes, std::string("01") + operation + "00000000000003e8 0000000000000007" + fields};
  };
  const actor_address actor{"t", "k"};
  const error refused{error_code::refused, "e", ""};
  const work_item item{work_kind::timer, 1,   2, actor, {"s", "r"}, "n", "p", {}, "w", "f", 3, 4,
                       refused,          true};
  const std::string item_hex =
      "dc0012 03 01 02 a174a16b a173a172 a16e c40170 00a0 a177 a166 03 04 45a165 c3";
  auto repeating = item;
  repeating.schedule = "s";
  auto declare_shard =
      command("declare_shard", declare_command{"\x80", {1, 4}}, "02", "c40180 0104");
  declare_shard.optional_bytes = 2;
  auto rejection = command("rejection", effect_done_command{9, "f", refused, "", true}, "05",
                           "09 a166 45a165 c400 c3");
  rejection.optional_bytes = 1;
  const shard_status sharded{.next_tick_ms = 0,
                             .place = {9, 16},
                             .outgoing = {1, 2},
                             .oldest_outgoing_ms = 3,
                             .outgoing_added = 4,
                             .destinations = 0x0105,
                             .held_until_ms = 5,
                             .gaps = 6,
                             .last_gap_ms = 7,
                             .last_gap_from = 8};
  return {
      command("call", call_command{actor, "n", "\x80", "u", "i", {"0123456789abcdef", 2, 300}},
              "01",
              "a174a16b a16e c40180 a175 a169 c410 30313233343536373839616263646566 02 cd012c"),
      command("declare", declare_command{"\x80"}, "02", "c40180"),
      command("deliver", deliver_command{}, "03", ""),
      command("tick", tick_command{}, "04", ""),
      command("effect_done", effect_done_command{9, "f", refused, "v"}, "05",
              "09 a166 45a165 c40176"),
      command("resolve", resolve_command{9, true}, "06", "09 c3"),
      command("reset_time", reset_time_command{}, "07", ""),
      command("start", start_command{}, "08", ""),
      declare_shard,
      command("receive", receive_command{{1, 4}, 2, 3, 4, 5, {{7, 6, item}, {8, 7, {}}}}, "09",
              ("0104 02 03 04 05 92 930706 91" + item_hex + "930807 90").c_str()),
      command("acknowledge", acknowledge_command{{{1, 2}}}, "0a", "91 920102"),
      command("hold", hold_command{}, "0b", ""),
      command("release", release_command{}, "0c", ""),
      command("resync", resync_command{3}, "0d", "03"),
      command("control", control_command{actor_action::cancel_timer, actor, "w"}, "0e",
              "04 a174a16b a177"),
      command("cancel_effect", cancel_effect_command{9}, "0f", "09"),
      command("resolve_all", resolve_all_command{true, {actor, "n", "e"}, 1, 2}, "10",
              "c3 a174a16b a16e a165 01 02"),
      command("restore", restore_command{{9, true}}, "11", "09 c3"),
      command("record_row_type", row_type_command{2, "t", "r", "n", "\x80"}, "12",
              "02 a174 a172 a16e c40180"),
      command("turn_done", turn_done_command{"\x90"}, "13", "c40190"),
      {"read_turns", encode(turns_query{"\x90\x90\x90"}), "014b c403909090"},
      rejection,
      {"list_paused", encode(paused_query{5}), "014a 05"},
      {"paused_reply",
       encode_reply(paused_reply{
           {{actor, {1, 2}, 3, 4, 5, 6, 7, 8, 9, 10, 13, true, pause_reason::own_sends, 11, 12}}}),
       "91 dc0011 a174a16b 0102 030405060708090a0d c3 02 0b0c"},
      {"control_reply", encode_reply(control_reply{1, 2, 3, 4, true}), "01020304c3"},
      {"query", encode(actor_query{actor, "n", "\x80", "u"}), "0140 a174a16b a16e c40180 a175"},
      {"poll", encode(poll_query{actor, event_cursor{1, 2, 3}, 4, 5, 6}),
       "0141 a174a16b 91 93010203 9104 05 06"},
      {"get_schema", encode(schema_query{}), "0142"},
      {"get_status", encode(status_query{}), "0143"},
      {"list_actors", encode(actors_query{"t", "k", 5}), "0144 a174 a16b 05"},
      {"find_actors", encode(actors_query{"t", "k", 5, "p", {{"f", "v"}}, true}),
       "0144 a174 a16b 05 a170 91 92a166c40176 c3", 10},
      {"inspect", encode(inspect_query{actor}), "0145 a174a16b"},
      {"list_effects", encode(effects_query{1, 2}), "0146 01 02"},
      {"list_dead_letters", encode(dead_letters_query{1, 2}), "0147 01 02"},
      {"list_channels", encode(channels_query{}), "0148"},
      {"read_batches", encode(batches_query{{{1, 2}}}), "0149 91 920102"},
      {"call_reply", encode_reply(call_reply{false, refused, "v", {1, 2, 3}, 4, 5}),
       "c2 45a165 c40176 010203 04 05"},
      {"poll_reply", encode_reply(poll_reply{false, {{"v", {1, 2, 3}}}, {1, 2, 4}, 5}),
       "c2 91 94c40176010203 010204 05"},
      {"status",
       encode_reply(shard_status{1,
                                 2,
                                 3,
                                 4,
                                 5,
                                 6,
                                 7,
                                 8,
                                 9,
                                 10,
                                 11,
                                 12,
                                 {13, 14},
                                 {15, 16},
                                 {17, 18},
                                 {19, 20},
                                 {21, 22},
                                 23}),
       "0102030405060708090a0b0c 0d0e 0f10 1112 1314 1516 17"},
      {"actors_reply", encode_reply(actors_reply{{"k"}, "l"}), "91a16b a16c"},
      {"actors_reply", encode_reply(actors_reply{{"k"}, "l", {"s"}}), "91a16b a16c 91c40173", 4},
      {"work_reply", encode_reply(work_reply{{repeating}, 5, true}),
       "91 dc0014" + item_hex.substr(6) + "c400 a173 05 c3"},
      {"inspect_reply", encode_reply(inspect_reply{true, "\x80", 1, {item}, false}),
       "c3 c40180 01 91" + item_hex + "c2"},
      {"work_reply", encode_reply(work_reply{{item}, 5, true}), "91" + item_hex + "05 c3"},
      {"shard_status", encode_reply(sharded),
       "010000010000010000000000 0000 0000 0000 0000 0000 00 0910 0102 03 04 c4020501 05 06 07 08",
       14},
      {"receive_reply", encode_reply(receive_reply{1}), "01"},
      {"acknowledge_reply", encode_reply(acknowledge_reply{true}), "c3"},
      {"channels_reply", encode_reply(channels_reply{{0, 2}, {{1, 2, 3, 4, {5, 6}, 7, 8, 9}}}),
       "0002 91 99 010203040506070809"},
      {"batches_reply", encode_reply(batches_reply{1, {{2, "c", 3, {4, 5}}}}),
       "01 91 95 02 c40163 03 0405"},
  };
}

}  // namespace troupe::durable::shard_test
