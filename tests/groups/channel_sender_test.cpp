// The sender of a group's messages, against scripted replies, and the pause for backups.
#include "groups/channels/channel_sender.hpp"

#include <catch2/catch.hpp>

#include "groups/channels/channel_pause.hpp"

namespace channel_sender_test {
namespace {

using namespace troupe;
using namespace std::chrono_literals;
using groups::channel_request;
using groups::channel_sender;
using kind = channel_request::kind;
using codec::channel_outcome;

constexpr codec::tenant_id first_tenant{7};
constexpr codec::tenant_id next_tenant{8};

template <class Command>
Command command_in(const channel_request& request, std::size_t position = 0) {
  return std::get<Command>(codec::decode_channel_command(request.commands.at(position)).value());
}

/// It serves the reads from `queues`, and leaves all other requests to the test.
class rig {
 public:
  /// Messages 1 to `count`, for a receiver that exists.
  void queue(const std::string& receiver, std::uint64_t count) {
    auto& queued = queues[receiver];
    queued.row = {.receiver = receiver, .sent = count, .bound = first_tenant, .queued = {count, 0}};
    for (std::uint64_t i = queued.messages.size() + 1; i <= count; ++i) {
      queued.messages.push_back({.sequence = i,
                                 .previous = i - 1,
                                 .content = {codec::content_kind::command, raft::bytes("x")}});
    }
    directory[receiver] = {receiver, raft::group_id{7}};
    sender.notice({summary, {receiver}});
  }

  std::vector<channel_request> run() {
    std::vector<channel_request> others;
    for (bool has_read = true; std::exchange(has_read, false);) {
      std::vector<channel_request> taken;
      wake_ms = sender.take_requests(now_ms, taken);
      for (auto& request : taken) {
        has_read = has_read || request.what == kind::query;
        request.what == kind::query ? read(request) : others.push_back(std::move(request));
      }
    }
    return others;
  }
  channel_request only(kind wanted) {
    auto requests = run();
    REQUIRE(requests.size() == 1);
    REQUIRE(requests.front().what == wanted);
    return requests.front();
  }
  void reply(const channel_request& to, const codec::channel_reply& with = {}) {
    answer(to, codec::encode_channel_reply(with));
  }
  void fail(const channel_request& request) {
    sender.completed(request.id, raft::unexpected(error{error_code::no_leader, "down", {}}),
                     now_ms);
  }
  [[nodiscard]] channel_status stalls() const {
    channel_status status;
    sender.describe_stalls(now_ms, status);
    return status;
  }

  std::map<std::string, codec::outgoing_batch> queues;
  codec::channel_page page;
  std::map<std::string, groups::message_receiver> directory;
  codec::channel_summary summary;
  std::uint64_t now_ms = 1000;
  std::uint64_t wake_ms = 0;
  channel_sender sender{"own", codec::tenant_id{1}, {}, [this](const std::string& name) {
                          const auto found = directory.find(name);
                          return found == directory.end() ? std::nullopt
                                                          : std::optional(found->second);
                        }};

 private:
  void answer(const channel_request& to, std::string data) {
    sender.completed(to.id, response{raft::bytes(std::move(data)), {}, {}}, now_ms);
  }
  void read(const channel_request& request) {
    const auto query = codec::decode_channel_query(request.query.view()).value();
    const auto* const wanted = std::get_if<codec::channel_batches_query>(&query);
    if (wanted == nullptr) return answer(request, codec::encode_channel_page(page));
    codec::channel_batches found{summary};
    for (const auto& from : wanted->queues) {
      auto& messages = found.batches.emplace_back(queues.at(from.receiver)).messages;
      std::erase_if(messages, [&](const auto& one) { return one.sequence <= from.after; });
      messages.resize(std::min<std::size_t>(messages.size(), wanted->messages_max));
    }
    answer(request, codec::encode_channel_batches(found));
  }
};

}  // namespace

TEST_CASE("a sender has one batch in flight, acknowledges in bulk, and then needs no timer",
          "[channels]") {
  rig r;
  r.queue("a", 3);
  const auto first = r.only(kind::delivery);
  CHECK(first.commands.size() == 3);
  r.queue("a", 5);
  CHECK(r.run().empty());

  r.reply(first, {.received = 3});
  const auto second = r.only(kind::delivery);
  CHECK(command_in<codec::channel_message>(second).sequence == 4);
  CHECK_FALSE(command_in<codec::channel_message>(second).is_head);
  r.reply(second, {.received = 5});
  r.queue("b", 1);
  r.reply(r.only(kind::delivery), {.received = 1});
  CHECK(r.run().empty());
  REQUIRE(r.wake_ms == r.now_ms + channel_sender::acknowledge_delay_ms);

  r.now_ms = r.wake_ms;
  const auto acknowledgement = r.only(kind::command);
  const codec::acknowledge_messages expected{{{"a", first_tenant, 5}, {"b", first_tenant, 1}}};
  CHECK(command_in<codec::acknowledge_messages>(acknowledgement) == expected);
  r.reply(acknowledgement, {channel_outcome::unfinished});
  const auto repeated = r.only(kind::command);
  CHECK(command_in<codec::acknowledge_messages>(repeated) == expected);
  r.reply(repeated);
  CHECK(r.run().empty());
  CHECK(r.wake_ms == channel_sender::never_ms);
}

TEST_CASE("after a failure a sender pauses, tries one message, and reports the stall",
          "[channels]") {
  rig r;
  r.queue("a", 3);
  r.fail(r.only(kind::delivery));
  for (const std::uint64_t pause_ms : {50U, 100U, 200U}) {
    CHECK(r.run().empty());
    REQUIRE(r.wake_ms == r.now_ms + pause_ms);
    r.now_ms = r.wake_ms;
    const auto probe = r.only(kind::delivery);
    CHECK(probe.commands.size() == 1);
    r.reply(probe, {.outcome = channel_outcome::later, .why = "busy"});
  }
  CHECK(r.stalls().stalled == std::vector<stalled_channel>{{"a", 350ms, "busy", 3}});

  r.now_ms += 400;
  r.reply(r.only(kind::delivery), {.received = 1});
  CHECK(r.stalls().stalled_count == 0);
  CHECK(r.only(kind::delivery).commands.size() == 2);
}

TEST_CASE("receivers that do not respond cannot hold the places of the others", "[channels]") {
  rig r;
  for (std::size_t i = 0; i < channel_sender::attempts_max; ++i) r.queue(std::to_string(i), 1);
  r.queue("up", 1);
  const auto hanging = r.run();
  REQUIRE(hanging.size() == channel_sender::attempts_max);
  REQUIRE(r.wake_ms == r.now_ms + channel_sender::slow_ms);
  r.now_ms = r.wake_ms;
  CHECK(r.only(kind::delivery).to == "up");

  for (const auto& request : hanging) r.fail(request);
  CHECK(r.stalls().stalled_count == hanging.size());
  CHECK(r.stalls().stalled.size() == 8);
  r.now_ms += 50;
  CHECK(r.run().size() == channel_sender::retries_max);
  r.queue("also_up", 1);
  CHECK(r.only(kind::delivery).to == "also_up");
}

TEST_CASE("a sender gives nothing back until a barrier that began after its read", "[channels]") {
  rig r;
  r.queue("a", 1);
  r.directory.clear();
  const auto early = r.only(kind::barrier);
  r.queue("new", 1);
  const auto created = r.directory.extract("new").mapped();
  CHECK(r.run().empty());

  r.reply(early);
  const auto requests = r.run();
  REQUIRE(requests.size() == 2);
  CHECK(command_in<codec::give_back>(requests[0]) == codec::give_back{"a", first_tenant, 1});
  REQUIRE(requests[1].what == kind::barrier);
  SECTION("the group has appeared") {
    r.directory["new"] = created;
    r.reply(requests[1]);
    CHECK(r.only(kind::delivery).to == "new");
  }
  SECTION("the directory has no quorum") {
    r.fail(requests[1]);
    CHECK(r.run().empty());
    CHECK(r.stalls().stalled_count == 1);
  }
}

TEST_CASE("a sender gives back a predecessor's messages, but not those that it has received",
          "[channels]") {
  rig r;
  r.queue("a", 1);
  r.reply(r.only(kind::delivery), {.received = 1});
  r.queue("a", 4);
  r.queues["a"].messages[3].as_of = raft::log_index{40};
  r.directory["a"] = {"a", raft::group_id{8}, 40};
  r.reply(r.only(kind::barrier));
  const auto acknowledgement = r.only(kind::command);
  CHECK(command_in<codec::acknowledge_messages>(acknowledgement).receipts.at(0).received == 1);
  r.reply(acknowledgement);

  r.now_ms += 50;
  r.reply(r.only(kind::barrier));
  const auto retry = r.only(kind::command);
  CHECK(command_in<codec::give_back>(retry) == codec::give_back{"a", first_tenant, 2});
  std::erase_if(r.queues["a"].messages, [](const auto& one) { return one.sequence <= 2; });
  r.reply(retry);

  r.reply(r.only(kind::barrier));
  const auto rebinding = r.only(kind::command);
  REQUIRE(rebinding.commands.size() == 2);
  CHECK(command_in<codec::give_back>(rebinding, 0) == codec::give_back{"a", first_tenant, 3});
  CHECK(command_in<codec::bind_channel>(rebinding, 1) ==
        codec::bind_channel{"a", first_tenant, next_tenant, raft::log_index{40}});
}

TEST_CASE("a sender commits the receiver's fence before it sends again", "[channels]") {
  rig r;
  r.queue("a", 1);
  const raft::log_index fence{9};
  r.reply(r.only(kind::delivery), {.outcome = channel_outcome::stale_proof, .fence = fence});
  const auto binding = r.only(kind::command);
  CHECK(command_in<codec::bind_channel>(binding).proof == fence);
  r.queues["a"].row.proof = fence;
  r.reply(binding);
  CHECK(command_in<codec::channel_message>(r.only(kind::delivery)).proof == fence);
}

TEST_CASE("a frozen group sends nothing until its thaw, and a closing one acknowledges at once",
          "[channels]") {
  rig r;
  r.summary.is_frozen = true;
  r.queue("a", 1);
  CHECK(r.run().empty());
  r.summary.is_frozen = false;
  r.summary.is_closing = true;
  r.sender.notice({r.summary});
  r.reply(r.only(kind::delivery), {.received = 1});
  CHECK(command_in<codec::acknowledge_messages>(r.only(kind::command)).receipts.size() == 1);
}

TEST_CASE("a sweep forgets only the peers that are gone after a barrier", "[channels]") {
  rig r;
  r.page.incoming = {{"gone", first_tenant}, {"new", first_tenant}, {"reused", first_tenant}};
  r.page.outgoing = {{.receiver = "awaited", .bound = first_tenant, .queued = {1, 1}}};
  r.directory["reused"] = {"reused", raft::group_id{8}};
  r.summary.rows = 64;
  r.sender.notice({r.summary});
  const auto barrier = r.only(kind::barrier);
  r.directory["new"] = {"new", raft::group_id{7}};
  r.reply(barrier);
  const auto forgetting = r.only(kind::command);
  CHECK(command_in<codec::forget_peers>(forgetting) ==
        codec::forget_peers{{{"gone", first_tenant}, {"reused", first_tenant}}});
  r.reply(forgetting);
  CHECK(r.run().empty());
}

TEST_CASE("a pause holds until the last backup has ended it, or it has lapsed", "[channels]") {
  groups::channel_pause pause;
  const groups::channel_pause::time_point now{1h};
  CHECK_FALSE(pause.holds(now));
  REQUIRE(pause.set(1, 5s, now));
  REQUIRE(pause.set(2, 2s, now));
  CHECK(pause.holds(now + 4s));
  REQUIRE(pause.set(1, 0s, now));
  CHECK(pause.holds(now + 1s));
  CHECK_FALSE(pause.holds(now + 2s));
}

}  // namespace channel_sender_test
