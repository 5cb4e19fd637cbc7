// Golden bytes of a shard's commands and rows. A failure here means that stored logs or
// states can no longer be read: do not update the expected bytes.
#include <catch2/catch.hpp>

#include "codec/checksum.hpp"
#include "durable/protocol_fields.hpp"
#include "durable/shard/queues/tenant_mail.hpp"
#include "persistence/big_endian.hpp"
#include "tests/durable/shard/protocol_samples.hpp"
#include "tests/durable/shard/test_shard.hpp"

namespace troupe::durable::shard_test {
namespace {

std::string hex_of(std::string_view bytes) {
  std::string text;
  for (const auto byte : bytes) {
    const auto value = static_cast<unsigned char>(byte);
    text += "0123456789abcdef"[value >> 4U];
    text += "0123456789abcdef"[value & 0xfU];
  }
  return text;
}

std::string without_spaces(std::string text) {
  std::erase(text, ' ');
  return text;
}

template <class Reply>
raft::expected<std::string, error> recode_reply(std::string_view bytes) {
  const auto decoded = decode_reply<Reply>(bytes);
  if (!decoded) return raft::unexpected(decoded.error());
  return encode_reply(*decoded);
}

raft::expected<std::string, error> recode(const std::string& name, std::string_view bytes) {
  if (name == "call_reply") return recode_reply<call_reply>(bytes);
  if (name == "poll_reply") return recode_reply<poll_reply>(bytes);
  if (name == "status" || name == "shard_status") return recode_reply<shard_status>(bytes);
  if (name == "actors_reply") return recode_reply<actors_reply>(bytes);
  if (name == "inspect_reply") return recode_reply<inspect_reply>(bytes);
  if (name == "work_reply") return recode_reply<work_reply>(bytes);
  if (name == "receive_reply") return recode_reply<receive_reply>(bytes);
  if (name == "acknowledge_reply") return recode_reply<acknowledge_reply>(bytes);
  if (name == "channels_reply") return recode_reply<channels_reply>(bytes);
  if (name == "batches_reply") return recode_reply<batches_reply>(bytes);
  if (name == "paused_reply") return recode_reply<paused_reply>(bytes);
  if (name == "control_reply") return recode_reply<control_reply>(bytes);
  if (const auto query = decode_query(bytes)) return encode(*query);
  const auto sent = decode_command(bytes);
  if (!sent) return raft::unexpected(sent.error());
  auto again = encode(sent->command);
  set_stamp(again, sent->stamp);
  return again;
}

}  // namespace

TEST_CASE("commands and queries and replies have their golden bytes") {
  for (const auto& sample : protocol_samples()) {
    CAPTURE(sample.name);
    CHECK(hex_of(sample.bytes) == without_spaces(sample.golden));
    CHECK(hex_of(recode(sample.name, sample.bytes).value()) == without_spaces(sample.golden));
  }
}

TEST_CASE("a truncated or extended command or query or reply is rejected") {
  for (const auto& sample : protocol_samples()) {
    CAPTURE(sample.name);
    CHECK_FALSE(recode(sample.name, sample.bytes + '\0').has_value());
    for (std::size_t size = 0; size < sample.bytes.size(); ++size) {
      if (size + sample.optional_bytes == sample.bytes.size()) continue;
      if (recode(sample.name, sample.bytes.substr(0, size))) FAIL("accepted " << size << " bytes");
    }
  }
}

TEST_CASE("only known operations are recognised and only commands are stamped") {
  CHECK(operation_of(encode(tick_command{})) == operation::tick);
  CHECK(operation_of(encode(status_query{})) == operation::get_status);
  for (const auto* header : {"\x01\x3f", "\x01\x7f", "\x02\x01"}) {
    CHECK_FALSE(operation_of(header + std::string(16, '\0')));
  }
  const auto query = encode(inspect_query{{"type", std::string(20, 'k')}});
  auto stamped = query;
  set_stamp(stamped, {1, 2});
  CHECK(stamped == query);
}

TEST_CASE("a restore's number ends its command, a batch and a status, and needs level 3") {
  const auto header = std::string(32, '0');
  const receive_command batch{.from = {1, 2}, .restore = 9};
  CHECK(hex_of(encode(restore_command{{9, true}})) == "0111" + header + "09c3");
  CHECK(hex_of(encode(restore_command{{9, true, true}})) == "0111" + header + "09c3c3");
  CHECK(hex_of(encode(batch)) == "0109" + header + "0102000100009009");
  CHECK(level_of(batch) == codec::group_level::level_3);
  // A state from an earlier release is below level 3 until its next entry.
  const auto status = encode_reply(shard_status{.place = {1, 2}, .restore = {9, true}});
  CHECK(status.ends_with("\x09\xc3"));
  CHECK(recode("status", status).value() == status);
}

TEST_CASE("a tenant's incarnation ends a call and its reply") {
  const call_command call{.actor = {"t", "k"}, .name = "n", .incarnation = 9};
  const auto sent = encode(call);
  CHECK(hex_of(sent).substr(36) ==
        without_spaces("a174 a16b a16e c400 a0 a0 c400 00 00 c400 c2 09"));
  CHECK(std::get<call_command>(decode_command(sent).value().command).incarnation == 9);
  const auto reply = encode_reply(call_reply{.is_stale = true, .position = 5, .incarnation = 9});
  CHECK(hex_of(reply) == without_spaces("c3 00a0 c400 000000 00 05 a0 09"));
  CHECK(decode_reply<call_reply>(reply).value().incarnation == 9);
}

TEST_CASE("a new tenant's pauses end its declare command") {
  const declare_command declare{.schema = "\x80", .paused = {"", "t"}};
  const auto sent = encode(declare);
  CHECK(hex_of(sent).substr(36) == without_spaces("c40180 0001 90 92a0a174"));
  CHECK(std::get<declare_command>(decode_command(sent).value().command).paused == declare.paused);
  CHECK(level_of(declare) == codec::group_level::level_8);
}

TEST_CASE("a message between tenants has its golden bytes") {
  const work_item item{.id = 3,
                       .time_ms = 4,
                       .actor = {"t", "b"},
                       .sender = {"t", "a"},
                       .name = "n",
                       .payload = "p"};
  const auto mail = encode_mail(2, item);
  CHECK(hex_of(mail) ==
        without_spaces("0114 02 00 03 04 a174a162 a174a161 a16e c40170 00a0 a0 a0 00 00 00a0 c2"));
  const auto decoded = decode_mail(mail).value();
  CHECK(encode_mail(decoded.version, decoded.item) == mail);
}

TEST_CASE("the schema of an app with tenants ends with that flag") {
  schema described;
  described.app = "a";
  described.has_tenants = true;
  CHECK(hex_of(encode_schema(described)) == "82a3617070a161" + hex_of("\xabhas_tenants") + "c3");
}

TEST_CASE("a cursor has exactly one text") {
  CHECK(to_string(event_cursor{1, UINT64_MAX, 26}) == "1-ffffffffffffffff-1a");
  CHECK(parse_cursor("1-ffffffffffffffff-1a").value() == event_cursor{1, UINT64_MAX, 26});
  for (const auto* text :
       {"", "1-2", "1-2-3-", "1-2-03", "1--3", "1-2-g", "1-10000000000000000-3"}) {
    CHECK_FALSE(parse_cursor(text).has_value());
  }
}

TEST_CASE("each kind of row has its golden bytes") {
  shard_at_level_2 s({.entry_handlers_max = 2, .inline_response_bytes_max = 0});
  s.call("g", {{verb::put, "r"}});
  s.call("g", {{verb::destroy}});
  auto call = test_shard::call_of("k", {{verb::note_random},
                                        {verb::publish, "p"},
                                        {verb::set_timer, "w", 5},
                                        {verb::effect},
                                        {verb::send, "l", 0, {{verb::reject, "e"}}},
                                        {verb::send, "o"}});
  call.id = {"0123456789abcdef", 1, 1};
  s.call(call);
  call = test_shard::call_of("k", {});
  call.caller = "u";
  call.idempotency_key = "i";
  s.call(call);

  std::string rows;
  for (const auto& [key, value] : s.state.keys()) {
    if (key != "s") rows += key.front() + hex_of(key.substr(1)) + ":" + hex_of(value) + ";";
  }
  // The encoding of a schema has its own golden bytes.
  const auto schema = encode_schema(probe_app()->schema);
  CHECK(s.state.keys().at("s") == schema);
  std::string hash;
  persistence::append_big_endian(hash, codec::checksum64(schema) | 1U);
  rows.replace(rows.find(hex_of(hash)), 16, "SCHEMA");
  const auto* const golden =
      "a 000570726f62656b : 0102010001c41a81a56e6f746573b2343234313334303931383532363936373"
      "930;"
      "c 30313233343536373839616263646566 : 0105ce001cfde054c400;"
      "d 00000000000f42450000000000000003 : a570726f6265a16ba17703;"
      "e 000570726f626500016b0000000000000001 : 00c40881a474657874a170;"
      "f 0000000000000004 : 0404ce000f4240a570726f6265a16ba0a0a6636861726765c4018000a0a0d92"
      "03432303936613961393637613461373339313938373332323139373366303135000000a0c2;"
      "g 0000000000000002 : 740000000000000001;"
      "h 0000000000000000 : 000001;"
      "i 000570726f626500016b00017569 : cf7597675fdf3e69f7c413c200a0c401a001cfafe5c0e257676"
      "a22020206;"
      "l 0000000000000005 : 0000ce000f4240a570726f6265a16ca570726f6265a16ba6736372697074c41"
      "681a573746570739182a474657874a165a4776861740400a0a0a005ce000f424045a165c3;"
      "m : 06ce000f4240070101ce000f42400604ce000f42400101010153016d014e0171016900cf SCHEMA "
      "050101cfafe5c0e257676a220202000000005400ce000f4245ce001cfde00001;"
      "n 0000000000000001 : a570726f6265a16b4e;"
      "o 0000000000000000 : 0000ce000f4240a570726f6265a16fa570726f6265a16ba6736372697074c40"
      "18000a0a0a0000000a0c2;"
      "q 0000000000000005 : 54;"
      "r 0000000000000005 : c200a0c402a13401cfafe5c0e257676a22020205;"
      "t 00000000000000010004726f777372 : a0;"
      "w 000570726f626500016b77 : 0303ce000f4245a570726f6265a16ba0a0a6736372697074c4018000a"
      "0a177a0000000a0c2;"
      "x 00000000001cfde06330313233343536373839616263646566 : 00;"
      "x 0000000005359e4069000570726f626500016b00017569 : 71;";
  CHECK(rows == without_spaces(golden));
}

TEST_CASE("an idempotency key and its period have their golden bytes") {
  test_shard s;
  auto call = test_shard::call_of("k", {});
  call.idempotency_key = "once";
  s.call(call);
  const auto& [key, value] = *s.state.keys().lower_bound("K");
  CHECK(hex_of(key) == without_spaces("4b 0000000000000001 531b 709448cda9dead482901256375f0"));
  CHECK(hex_of(value) ==
        without_spaces("ce051719c0 cf7597675fdf3e69f7 c413c200a0c401a001cfafe5c0e257676a22010003"));
  CHECK_THAT(hex_of(s.state.keys().at("m")),
             Catch::EndsWith(without_spaces("91 94 ce0a4cb800 01 01 3c")));
}

TEST_CASE("the rows of an inbox have their golden bytes") {
  test_shard s;
  s.apply(control_command{actor_action::pause, {"probe", "k"}});
  s.call("k2", {{verb::send, "k"}});
  s.apply(control_command{actor_action::purge, {"probe", "k"}});
  std::string rows;
  for (const auto& [key, value] : s.state.keys()) {
    if (key != "s" && key != "m" && key.front() != 'h') {
      rows += key.front() + hex_of(key.substr(1)) + ":" + hex_of(value) + ";";
    }
  }
  const auto* const golden =
      "b 000570726f626500016b : a570726f6265a16b 0154 00 01 00 01 000000 00 00 c2 01 03 ce000f4240;"
      "b 000570726f626500026b32 : a570726f6265a26b32 0000 00 00 00 00 540000 00 00 c2 00 00 00;"
      "j 000570726f626500016b0000000000000000 : 0000ce000f4240a570726f6265a16ba570726f6265a26b32a6"
      "736372697074c4018000a0a0a0000000a0c2;"
      "k 0000000000000001 : a570726f6265a16b ce000f4240;"
      "v 0000000000000001 0000000000000003 000570726f62656b : a570726f6265a16b;";
  CHECK(rows == without_spaces(golden));
  const auto totals = s.status().backlogs;
  CHECK(hex_of(encode_fields(totals)) ==
        without_spaces("02 0154 01 01 02 0103ce000f4240 000000 000000 02 00 c3"));
}

}  // namespace troupe::durable::shard_test
