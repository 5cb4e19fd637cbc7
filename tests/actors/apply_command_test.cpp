// A command that throws is rejected if it would throw on every node, and left unapplied if only
// this node is out of a resource. A session's commands keep their order from feature level 5.
#include "actors/apply_command.hpp"

#include <catch2/catch.hpp>
#include <functional>
#include <new>
#include <random>
#include <stdexcept>
#include <string>
#include <system_error>
#include <vector>

#include "actors/apply_hold.hpp"
#include "actors/applying/monitored_state.hpp"
#include "codec/session_codec.hpp"
#include "codec/session_errors.hpp"
#include "codec/time_stamp.hpp"
#include "persistence/memory_state.hpp"

namespace apply_command_test {

using namespace troupe;
constexpr auto lacking = persistence::status_code::lacking;
using persistence::status_code;

namespace {

struct replica {
  persistence::memory_state data;
  std::unique_ptr<persistence::state_write> write = data.begin();
  std::uint64_t last = 0;
  codec::group_level level = codec::newest_group_level;

  /// Writes a key, then calls `then`.
  reply apply(const std::function<void()>& then) {
    return actors::apply_command(
        {{raft::log_index{++last}, raft::term{1}, raft::bytes(std::string("grow"))},
         raft::entry_type::data},
        *write, [&](const command&, persistence::state_batch& batch) {
          batch.put("key " + std::to_string(last), "there");
          then();
          return reply::ok();
        });
  }
  /// Returns the error message, or "applied".
  std::string apply_in_session(const codec::session_header& header) {
    const raft::bytes data(codec::encode_session(header, ""));
    const auto r = actors::apply_command(
        {{raft::log_index{++last}, raft::term{1}, data}, raft::entry_type::session, level}, *write,
        [](const command&, persistence::state_batch&) { return reply::ok(); });
    return r.success ? "applied" : std::string(name_of(r.code)) + ": " + r.error;
  }
  /// The processor replies with the entry's index.
  reply apply_as(std::string_view caller, const codec::session_header& header) {
    const auto data = codec::encode_stamped({codec::stamped_kind::session_command, 0,
                                             raft::bytes(codec::encode_session(header, "")),
                                             caller});
    return actors::apply_command(
        {{raft::log_index{++last}, raft::term{1}, data}, raft::entry_type::timed, level}, *write,
        [](const command& c, persistence::state_batch&) { return reply::ok(to_string(c.index)); });
  }
  status_code commit() {
    return write->commit({raft::log_index{last}, raft::term{1}, std::nullopt}).code();
  }
};

std::system_error failed(std::errc why) {
  return std::system_error(std::make_error_code(why));
}

}  // namespace

TEST_CASE("a node out of memory or descriptors applies nothing and does not reject the command") {
  const auto shortage = GENERATE(0, 1, 2, 3);
  replica r;
  CHECK(r.apply([] {}).success);
  r.apply([&] {
    if (shortage == 0) throw std::bad_alloc();
    if (shortage == 1) throw failed(std::errc::too_many_files_open);
    if (shortage == 2) throw failed(std::errc::too_many_files_open_in_system);
    throw failed(std::errc::not_enough_memory);
  });
  CHECK(r.apply([] {}).success);
  CHECK(r.write->read_status().code() == lacking);
  // The memory is free again after bad_alloc, so the command is to blame.
  CHECK(r.write->read_status().message().starts_with(shortage == 0 ? "it needs more than 25%"
                                                                   : "entry 2: "));
  CHECK(r.commit() == lacking);
  CHECK(r.data.applied().is_none());
  CHECK(r.data.keys().empty());
}

TEST_CASE("an incompatible program applies nothing, and gives its own reason") {
  replica r;
  r.apply([] { throw actors::incompatible_program("field x differs"); });
  CHECK(r.write->read_status().message() == "field x differs");
  CHECK(r.commit() == status_code::held);
  CHECK(r.data.keys().empty());
}

TEST_CASE("an exception that every node would throw rejects the command") {
  const auto fault = GENERATE(0, 1, 2, 3, 4);
  replica r;
  const auto answer = r.apply([&] {
    if (fault == 0) throw std::runtime_error("not today");
    if (fault == 1) throw std::length_error("too long");
    if (fault == 2) throw std::bad_array_new_length();  // more than any machine has
    if (fault == 3) throw failed(std::errc::permission_denied);
    throw fault;
  });
  CHECK_FALSE(answer.success);
  CHECK(answer.error.starts_with("the processor failed"));
  CHECK(r.apply([] {}).success);
  CHECK(r.commit() == status_code::ok);
  CHECK(r.data.keys() == persistence::memory_keys{{"key 2", "there"}});
  CHECK(r.data.applied() == raft::log_index{2});
}

TEST_CASE("a session command needs its predecessor only from level 5, and only if it asks to") {
  const auto level = GENERATE(codec::group_level::level_4, codec::group_level::level_5);
  const auto ttl = GENERATE(0U, 1U);
  replica r;
  r.level = level;
  REQUIRE(r.apply_in_session({}) == "applied");
  const bool is_ordered = level == codec::group_level::level_5 && ttl == 1;
  CHECK(r.apply_in_session({.client = 1, .sequence = 2, .acked = 1, .ttl_ms = ttl}) ==
        (is_ordered ? "overloaded: session: out of order" : "applied"));
  // The client gives up on the first command, which then arrives after all.
  CHECK(r.apply_in_session({.client = 1, .sequence = 2, .acked = 2, .ttl_ms = ttl}) == "applied");
  CHECK(r.apply_in_session({.client = 1, .sequence = 1, .acked = 1, .ttl_ms = ttl}) != "applied");
}

TEST_CASE("a session stores a rejection's code and reason only from level 8") {
  using namespace std::string_literals;
  const auto level = GENERATE(codec::group_level::level_7, codec::group_level::level_8);
  const bool is_exact = level == codec::group_level::level_8;
  replica r;
  r.level = level;
  REQUIRE(r.apply_in_session({}) == "applied");
  const raft::bytes data(codec::encode_session({.client = 1, .sequence = 1, .acked = 1}, ""));
  const auto send = [&] {
    return actors::apply_command(
        {{raft::log_index{++r.last}, raft::term{1}, data}, raft::entry_type::session, level},
        *r.write, [](const command&, persistence::state_batch&) {
          auto rejection = reply::refused("quota");
          rejection.code = error_code::overloaded;
          rejection.reason = error_reason::rejected;
          return rejection;
        });
  };
  CHECK(send().code == error_code::overloaded);

  const auto one = "\0\0\0\0\0\0\0\1"s;
  const auto position = "\0\0\0\0\0\0\0\2"s + one;
  CHECK(r.write->own().get("sa" + one + one) ==
        (is_exact ? "\6" + position + "\0\3\1quota"s : "\1" + position + "quota"));

  const auto again = send();
  CHECK(again.code == error_code::refused);
  CHECK(again.error == (is_exact ? "session: stored code 3: quota" : "quota"));
  CHECK(again.reason == (is_exact ? error_reason::rejected : error_reason::unspecified));
}

TEST_CASE("a rejection whose text looks like a stored code reaches the client as it was") {
  replica r;
  REQUIRE(r.apply_in_session({}) == "applied");
  const std::string text = "session: stored code 1: is taken";
  const raft::bytes data(codec::encode_session({.client = 1, .sequence = 1, .acked = 1}, ""));
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto sent = actors::apply_command(
        {{raft::log_index{++r.last}, raft::term{1}, data}, raft::entry_type::session}, *r.write,
        [&](const command&, persistence::state_batch&) { return reply::refused(text); });
    const auto received = codec::stored_rejection_in({sent.code, sent.error, {}});
    REQUIRE(received);
    CHECK(received->code == error_code::refused);
    CHECK(received->message == text);
  }
}

TEST_CASE("a session gets slots only from level 8, and keeps its form when the level rises") {
  using namespace std::string_literals;
  const auto level = GENERATE(codec::group_level::level_7, codec::group_level::level_8);
  const auto asked = GENERATE(as<std::uint64_t>(), 0, codec::session_slots_max);
  const bool has_slots = level == codec::group_level::level_8 && asked != 0;
  replica r;
  const auto opened = actors::apply_command(
      {{raft::log_index{++r.last}, raft::term{1},
        raft::bytes(codec::encode_session({.acked = asked}, ""))},
       raft::entry_type::session,
       level},
      *r.write, [](const command&, persistence::state_batch&) { return reply::ok(); });
  CHECK(opened.data == (has_slots ? "\0\0\0\0\0\0\4\0"s : ""s));

  codec::session_header h{.client = 1, .sequence = 1, .acked = 1, .ttl_ms = 1};
  r.level = level;
  REQUIRE(r.apply_in_session(h) == "applied");
  r.level = codec::group_level::level_8;
  h.sequence = 2;
  REQUIRE(r.apply_in_session(h) == "applied");
  const auto one = "\0\0\0\0\0\0\0\1"s;
  const auto two = "\0\0\0\0\0\0\0\2"s;
  const std::size_t owner_bytes = level == codec::group_level::level_8 ? 3 : 0;
  CHECK(r.write->own().get("ss" + one).value().substr(owner_bytes + 32) ==
        (has_slots ? "\0\2\0\2\0\0\0\0\0\0\0\0"s : one + two));
  CHECK(r.write->own().get("sa" + one + two).has_value() == !has_slots);
}

TEST_CASE("a session is unknown to every caller but its owner, and they change nothing in it") {
  using namespace std::string_literals;
  const auto owner = GENERATE(as<std::string>(), "ann", "");
  const auto other = GENERATE_COPY(as<std::string>(), "bob", owner.empty() ? "ann" : "");
  const auto asked = GENERATE(as<std::uint64_t>(), 0, codec::session_slots_max);
  replica r;
  REQUIRE(r.apply_as(owner, {.acked = asked}).success);
  REQUIRE(r.apply_as(owner, {.client = 1, .sequence = 1, .acked = 1}).data == "2"s);
  const auto key = "ss\0\0\0\0\0\0\0\1"s;
  const auto before = r.write->own().get(key);
  for (const auto n : {1U, 2U}) {
    const auto got = r.apply_as(other, {.client = 1, .sequence = n, .acked = n, .stamp_ms = 5});
    CHECK(got.code == error_code::session_expired);
    CHECK(got.reason == error_reason::unknown_session);
    CHECK(got.error == codec::unknown_session_message(1));
  }
  CHECK(r.write->own().get(key) == before);
  CHECK(r.apply_as(owner, {.client = 1, .sequence = 1, .acked = 1}).data == "2"s);
  CHECK(r.apply_as(owner, {.client = 1, .sequence = 2, .acked = 2}).data == "6"s);
}

TEST_CASE("a session from below level 8 has no owner, also when the level rises") {
  replica r;
  r.level = codec::group_level::level_7;
  REQUIRE(r.apply_in_session({}) == "applied");
  r.level = codec::group_level::level_8;
  CHECK(r.apply_as("ann", {.client = 1, .sequence = 1, .acked = 1}).success);
  CHECK(r.apply_in_session({.client = 1, .sequence = 2, .acked = 2}) == "applied");
}

TEST_CASE("the records of a session with an owner (on disk: do not change)") {
  using namespace std::string_literals;
  replica r;
  REQUIRE(r.apply_as("ann", {.ttl_ms = 0x4000}).success);
  const auto zero = "\0\0\0\0\0\0\0\0"s;
  const auto one = "\0\0\0\0\0\0\0\1"s;
  const auto ttl = "\0\0\0\0\0\0\x40\0"s;
  CHECK(r.write->own().get("ss" + one) == "\1\0\3ann"s + ttl + zero + ttl + one);
  CHECK(r.write->own().get("soann") == one);
}

TEST_CASE("a batch writes a session's record only when it is committed") {
  const auto stored = std::make_shared<persistence::memory_state>();
  replica r;
  r.write = actors::monitored_state::of(stored)->begin();
  REQUIRE(r.apply_in_session({}) == "applied");
  REQUIRE(r.apply_in_session({.client = 1, .sequence = 1, .acked = 1}) == "applied");
  const std::string key("ss\0\0\0\0\0\0\0\1", 10);
  CHECK_FALSE(r.write->own().get(key));
  stored->stall(1);
  CHECK(r.commit() == status_code::stalled);
  CHECK(r.commit() == status_code::ok);
  CHECK(stored->own_keys().contains(key));
}

TEST_CASE("sessions store the same bytes and replies wherever batches end") {
  const auto level = GENERATE(codec::group_level::level_0, codec::group_level::level_7,
                              codec::group_level::level_8);
  std::mt19937_64 random(GENERATE(1U, 2U, 3U));
  const auto batched = std::make_shared<persistence::memory_state>();
  const auto monitored = actors::monitored_state::of(batched);
  auto batch = monitored->begin();
  persistence::memory_state single;
  const auto processor = [](const command& c, persistence::state_batch& data) {
    const auto index = c.index.value();
    data.put("last", std::to_string(index));
    return index % 5 == 0 ? reply::refused("no") : reply::ok(std::string(index % 300, 'x'));
  };
  std::vector<codec::session_header> newest;  // of each session
  std::uint64_t now_ms = 0;
  for (std::uint64_t index = 1; index <= 2'000; ++index) {
    now_ms += random() % 100 == 0 ? 8'000 : random() % 2;
    codec::session_header h;
    if (newest.empty() || random() % 50 == 0) {
      newest.push_back({.client = index, .acked = 1, .ttl_ms = random() % 2});
      if (random() % 2 == 0) h.acked = codec::session_slots_max;
    } else {
      auto& last = newest[newest.size() - 1 - random() % newest.size() % 4];
      if (last.sequence == 0 || random() % 4 != 0) ++last.sequence;
      if (random() % 8 == 0) last.acked += random() % (last.sequence - last.acked + 1);
      h = last;
    }
    h.stamp_ms = now_ms;
    const persistence::applied_change at{raft::log_index{index}, raft::term{1 + index / 700}, {}};
    const actors::logged_command entry(
        {at.index, at.term, raft::bytes(codec::encode_session(h, ""))}, raft::entry_type::session,
        level);
    const auto alone = single.begin();
    const auto expected = actors::apply_command(entry, *alone, processor);
    REQUIRE(alone->commit(at).ok());
    const auto found = actors::apply_command(entry, *batch, processor);
    REQUIRE(found.data == expected.data);
    REQUIRE(found.error == expected.error);
    if (random() % 40 != 0) continue;
    REQUIRE(batch->commit(at).ok());
    batch = monitored->begin();
    REQUIRE(batched->own_keys() == single.own_keys());
    REQUIRE(batched->keys() == single.keys());
  }
}

}  // namespace apply_command_test
