// The bytes of control entries and of replicas' reports.
#include "codec/replica_report.hpp"

#include <catch2/catch.hpp>

#include "codec/control.hpp"
#include "tests/codec/samples.hpp"

namespace replica_report_test {

using namespace troupe;
using raft::log_index;

TEST_CASE("a control has fixed bytes, and an unknown kind or an oversized version is rejected") {
  const codec::group_control skip{raft::group_id{9}, {codec::control_kind::skip, 7, raft::term{2}}};
  CHECK(samples::to_hex(codec::encode_control(skip.wanted)) == "93030702");
  CHECK(samples::to_hex(codec::encode_group_control(skip)) == "920993030702");
  CHECK(*codec::decode_group_control(codec::encode_group_control(skip)) == skip);
  auto forced = skip;
  forced.wanted.is_forced = true;
  CHECK(samples::to_hex(codec::encode_group_control(forced)) == "9209930b070290c3");
  CHECK(*codec::decode_group_control(codec::encode_group_control(forced)) == forced);
  CHECK(codec::encode_control(forced.wanted) == codec::encode_control(skip.wanted));
  const auto whole = codec::encode_control(skip.wanted);
  CHECK_FALSE(codec::decode_control(whole + '\1'));
  CHECK_FALSE(codec::decode_control(whole.substr(0, 3)));
  CHECK_FALSE(codec::decode_control(std::string("\x93\x00\x07\x02", 4)));
  CHECK(codec::encode_control({codec::control_kind::compare}) ==
        std::string("\x93\x09\x00\x00\x90\xc2", 6));
  CHECK(codec::encode_control({codec::control_kind::reset_time}) ==
        std::string("\x93\x0a\x00\x00\x90\xc2", 6));
  CHECK_FALSE(codec::decode_control("\x93\x0b\x07\x02\x90\xc2"));
  CHECK_FALSE(
      codec::decode_control(codec::encode_control({codec::control_kind::pin, 1ULL << 32U})));
}

TEST_CASE("a decision to set an actor aside has fixed bytes, and only encoded names") {
  codec::control aside{codec::control_kind::set_aside, 7, raft::term{2}, {{"t/k", "h"}}, true};
  CHECK(samples::to_hex(codec::encode_control(aside)) == "930507029192a3742f6ba168c3");
  CHECK(*codec::decode_control(codec::encode_control(aside)) == aside);
  const codec::halt_reply halted{codec::halt_outcome::halted, aside.handlers[0]};
  CHECK(samples::to_hex(codec::encode_halt_reply(halted)) == "920192a3742f6ba168");
  CHECK(*codec::decode_halt_reply(codec::encode_halt_reply(halted)) == halted);
  aside.handlers[0].actor = "t/k t/l";
  CHECK_FALSE(codec::decode_control(codec::encode_control(aside)));
}

TEST_CASE("a batch of reports has fixed bytes, and its checkpoints must ascend") {
  codec::report_batch batch{{1, 2}, {}};
  batch.reports.push_back({raft::group_id{3},
                           4,
                           codec::replica_state::suspended,
                           log_index{5},
                           log_index{6},
                           raft::term{7},
                           8,
                           9,
                           10,
                           log_index{11},
                           log_index{12},
                           log_index{13},
                           {{log_index{14}, 15, 16}}});
  const auto bytes = codec::encode_report_batch(batch);
  CHECK(samples::to_hex(bytes) == "92920102919d03040305060708090a0b0c0d91930e0f10");
  CHECK(*codec::decode_report_batch(bytes) == batch);
  CHECK(*codec::decode_report_request("\x92\x92\x01\x02\x03") ==
        codec::report_request{batch.next, raft::node_id{3}});
  batch.reports[0].checkpoints.push_back({log_index{14}});
  CHECK_FALSE(codec::decode_report_batch(codec::encode_report_batch(batch)));
}

}  // namespace replica_report_test
