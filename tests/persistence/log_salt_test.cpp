// Clients control a frame's content. In a salted segment, a value that looks like a frame is not
// mistaken for one.
#include <catch2/catch.hpp>
#include <fstream>
#include <iterator>

#include "persistence/segments/log_frames.hpp"
#include "persistence/segments/log_segments.hpp"
#include "tests/persistence/fault_env.hpp"
#include "tests/persistence/log_fixture.hpp"

namespace troupe::persistence::log_salt_test {
namespace {

using raft::hard_state;
using raft::term;

const auto three = voters_of({1, 2, 3});

std::string hex(std::string_view bytes) {
  std::string out;
  for (const char c : bytes) {
    char text[3];
    std::snprintf(text, sizeof text, "%02x", static_cast<unsigned char>(c));
    out += text;
  }
  return out;
}

segment_header header_of(const log_fixture& log, segment_number number) {
  std::ifstream in(segment_path(log.path(), number), std::ios::binary);
  const std::string text{std::istreambuf_iterator<char>(in), {}};
  const auto read = decode_segment_header(text);
  REQUIRE(read.header);
  return *read.header;
}

/// A value that a client could write: a valid frame with an upcoming batch number.
raft::write tricky_write(std::uint64_t index, std::uint64_t batch) {
  std::string frame;
  begin_frame(frame);
  frame += "anything";
  seal_frame(batch, frame);
  auto entry = std::make_shared<raft::entry>(*entry_of(index, 1));
  entry->data = raft::bytes("set k = [" + frame + "]" + std::string(100, 'v'));
  raft::write w;
  w.entries = {std::move(entry)};
  return w;
}

}  // namespace

TEST_CASE("salt: a torn frame that contains a frame counts as torn, not as corruption") {
  const bool is_salted = GENERATE(false, true);
  fault_env env;
  log_fixture log(&env, 1U << 20U, is_salted);
  log.load(three);
  log.append_entries(1, {1, 1}, hard_state{term{1}, {}});
  log.append_entries(3, {1});
  env.fail_next_sync(".segment");
  REQUIRE_FALSE(log.append(tricky_write(4, 5)).ok());
  env.freeze();
  log.close();
  env.drop_unsynced({1U << 20U, frame_header_bytes});  // the frame's own header is lost
  env.thaw();
  const auto opened = log.try_open();
  INFO(opened.message());
  // Without a salt the two look the same, so the store rejects the log as corrupt.
  REQUIRE(opened.ok() == is_salted);
  if (!is_salted) return;
  CHECK(log.load(three).last == raft::log_index{3});
  log.append_entries(4, {1});
  log.reopen();
  CHECK(log.terms_read(1, 4) == std::vector<std::uint64_t>{1, 1, 1, 1});
}

TEST_CASE("salt: a log switches to salted segments and still reads its old ones") {
  log_fixture log(nullptr, 250);
  log.load(three);
  for (std::uint64_t i = 1; i <= 6; ++i) log.append_entries(i, {1}, hard_state{term{1}, {}});
  CHECK(header_of(log, 1).salt == 0);
  log.store().salt_segments();
  for (std::uint64_t i = 7; i <= 12; ++i) log.append_entries(i, {1});
  // Opened without the salt option: a log with one salted segment salts all later ones.
  log.reopen();
  for (std::uint64_t i = 13; i <= 18; ++i) log.append_entries(i, {1});
  log.reopen();
  CHECK(log.terms_read(1, 18) == std::vector<std::uint64_t>(18, 1));
  const auto numbers = *list_segments(*rocksdb::Env::Default(), log.path());
  const auto last = header_of(log, numbers.back()).salt;
  CHECK(last != 0);
  CHECK(last != header_of(log, numbers.back() - 1).salt);
}

TEST_CASE("salt: the bytes of a salted segment (on disk: do not change)") {
  const auto header = encode_segment_header({2, 7, 0x01020304});
  CHECK(hex(header) ==
        "74726f757065206c6f672033"
        "00000000"
        "0102030400000002"
        "0000000000000007"
        "f979bca1106d6ff8");
  std::string frame;
  begin_frame(frame);
  frame += "body";
  seal_frame(7, frame, 0x01020304);
  CHECK(hex(frame) ==
        "a8d2bd26f9e3013b"
        "00000004"
        "0000000000000007"
        "626f6479");
  CHECK(read_frame(header + frame, segment_header_bytes, 0x01020304));
  CHECK_FALSE(read_frame(header + frame, segment_header_bytes));
}

}  // namespace troupe::persistence::log_salt_test
