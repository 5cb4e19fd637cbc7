// Overload and pauses under random faults, and for each rule a planted bug that shows that the
// check can fail.
#include <catch2/catch.hpp>
#include <set>

#include "durable/shard/rows.hpp"
#include "tests/durable/testing/small_shard.hpp"
#include "troupe/actor.hpp"

namespace troupe::durable::overload {
namespace {

using namespace std::chrono_literals;
using troupe::testing::simulation;

struct item {
  int number = 0;
  TROUPE_FIELDS(item, number)
};
struct produce {
  std::string to;
  int count = 0;
  TROUPE_FIELDS(produce, to, count)
};
struct multiply {
  std::string to;  ///< empty: two new actors
  TROUPE_FIELDS(multiply, to)
};
struct report {
  TROUPE_FIELDS(report)
};

struct worker {
  int sent = 0;
  int received = 0;
  int responses = 0;
  int errors = 0;
  bool is_out_of_order = false;
  TROUPE_FIELDS(worker, sent, received, responses, errors, is_out_of_order)
  using api = list<produce, multiply, report>;
  using internal = list<item, response_of<int>>;

  void on(context& c, const produce& m) {
    c.request<worker>(m.to, item{++sent});
    if (m.count > 1) c.send<worker>(c.key(), produce{m.to, m.count - 1});
  }
  int on(context& /*c*/, const item& m) {
    is_out_of_order = is_out_of_order || m.number != received + 1;
    return ++received;
  }
  void on(context& /*c*/, const response_of<int>& r) { ++(r ? responses : errors); }
  static void on(context& c, const multiply& m) {
    for (int i = 0; i < 2; ++i) {
      m.to.empty() ? c.send<worker>(std::to_string(c.random()), m)
                   : c.send<worker>(m.to, multiply{c.key()});
    }
  }
  [[nodiscard]] worker on(const context& /*c*/, report /*m*/) const { return *this; }
};

constexpr int item_count = 60;
constexpr shard_limits tight{.entry_handlers_max = 4,
                             .turn_items_max = 2,
                             .message_bytes_soft = 500,
                             .message_bytes_hard = 1'500,
                             .work_bytes_soft = 30'000,
                             .work_bytes_hard = 40'000};

using violations = std::set<std::string>;

template <class Shard>
class checked_app {
 public:
  checked_app(int seed, int shards, const shard_limits& limits)
      : sim_(app("overload").actors<worker>().shards(shards),
             scenarios::with_limits<Shard>(seed, limits)) {}

  /// Two producers send to paused actors, beside a loop that never ends. One receiver is resumed,
  /// and the other is purged first.
  violations check_pauses() {
    const auto last = sim_.shards() - 1;
    const auto producer = key_in(0, "producer");
    const auto receiver = key_in(last, "receiver");
    const auto requester = key_in(0, "requester");
    const auto purged = key_in(last, "purged");
    control(actor_action::pause, receiver);
    control(actor_action::pause, purged);
    expect(call(producer, produce{receiver, item_count}), "call rejected");
    expect(call(requester, produce{purged, 5}), "call rejected");
    expect(call(key_in(0, "ping"), multiply{key_in(last, "pong")}), "call rejected");
    run_with_faults();
    expect(state_of(receiver).received == 0, "ran while paused");
    expect(state_of(producer).sent < item_count, "producer not paused");
    expect(work_bytes() < 20 * tight.message_bytes_hard, "actors unbounded");
    expect(call(key_in(0, "other"), produce{key_in(last, "another"), 1}), "others rejected");

    control(actor_action::purge, purged);
    control(actor_action::resume, purged);
    control(actor_action::resume, receiver);
    run_with_faults();
    const auto received = state_of(receiver);
    expect(received.received == item_count && !received.is_out_of_order, "items lost");
    expect(state_of(producer).responses == item_count, "responses lost");
    expect(state_of(requester).errors == 5 && state_of(purged).received == 0, "errors lost");
    expect(state_of(key_in(0, "other")).responses == 1, "others blocked");
    expect(paused(pause_reason::own_sends) > 0, "loop not reported");
    expect(sim_.pending().dead_letters == 0, "dead letters");
    return found_;
  }

  /// Each message goes to two new actors, so no actor reaches its own limit.
  violations check_full_shard() {
    expect(call("first", multiply{}), "call rejected");
    const auto limit = 3 * tight.work_bytes_hard * static_cast<std::uint64_t>(sim_.shards());
    for (int round = 0; round < 100 && work_bytes() < limit; ++round) sim_.run_for(50ms);
    expect(work_bytes() < limit, "shard unbounded");
    expect(paused(pause_reason::shard_full) > 0, "full shard not reported");
    expect(sim_.pending().dead_letters == 0, "dead letters");
    return found_;
  }

 private:
  void expect(bool is_true, const char* violation) {
    if (!is_true) found_.insert(violation);
  }
  std::string key_in(int shard, std::string key) {
    while (sim_.shard_of(sim_.ref<worker>(key)) != shard) key += '+';
    return key;
  }
  bool call(const std::string& key, const auto& message) {
    return sim_.call(sim_.ref<worker>(key), message).has_value();
  }
  worker state_of(const std::string& key) {
    return sim_.call(sim_.ref<worker>(key), report{}).value();
  }
  void control(actor_action action, const std::string& key) {
    const auto shard = sim_.shard_of(sim_.ref<worker>(key));
    const auto command = encode(control_command{action, {"worker", key}});
    expect(sim_.await(sim_.shard_group(shard).propose(command)).has_value(), "command rejected");
  }
  /// Short if a planted bug lets the loop run, which would otherwise take minutes.
  void run_with_faults() {
    sim_.run_for(300ms);
    if (work_bytes() >= 20 * tight.message_bytes_hard) return;
    sim_.random_faults(5s);
    sim_.heal();
    sim_.run_for(8s);
  }
  std::uint64_t sum(const auto& of) {
    std::uint64_t total = 0;
    for (int shard = 0; shard < sim_.shards(); ++shard) total += of(sim_.status_of(shard));
    return total;
  }
  std::uint64_t work_bytes() {
    return sum([](const shard_status& s) { return s.messages.bytes + s.outgoing.bytes; });
  }
  std::uint64_t paused(pause_reason reason) {
    return sum([reason](const shard_status& s) { return s.backlogs.paused(reason).count; });
  }

  simulation sim_;
  violations found_;
};

template <class Shard = shard>
violations check_pauses(int shards, const shard_limits& limits = tight, int seed = 1) {
  return checked_app<Shard>(seed, shards, limits).check_pauses();
}

template <void (*Change)(shard_command&)>
struct changes_commands : shard {
  using shard::shard;
  reply apply(const command& entry, state_batch& batch) override {
    auto sent = decode_command(entry.data.view()).value();
    Change(sent.command);
    auto bytes = encode(sent.command);
    set_stamp(bytes, sent.stamp);
    auto changed = entry;
    changed.data = raft::bytes(std::move(bytes));
    return shard::apply(changed, batch);
  }
};

template <work_kind Kind>
void ignore_notices(shard_command& sent) {
  auto* const batch = std::get_if<receive_command>(&sent);
  if (batch == nullptr) return;
  for (auto& message : batch->messages) {
    if (message.item && message.item->kind == Kind) message.item->id = 0;
  }
}

template <actor_action Action>
void resume_instead(shard_command& sent) {
  auto* const control = std::get_if<control_command>(&sent);
  if (control != nullptr && control->action == Action) control->action = actor_action::resume;
}

struct fails_handlers_when_full : shard {
  using shard::shard;
  reply apply(const command& entry, state_batch& batch) override {
    auto older = entry;
    older.level = codec::group_level::third;
    return shard::apply(older, batch);
  }
};

}  // namespace

TEST_CASE("paused and runaway actors lose no work and block no others under random faults") {
  const int seed = GENERATE(range(1, 5));
  CAPTURE(seed);
  CHECK(check_pauses(1 + seed % 2, tight, seed) == violations{});
}

TEST_CASE("paused and runaway actors lose no work with 500 more seeds", "[.long]") {
  const int seed = GENERATE(range(5, 505));
  CAPTURE(seed);
  CHECK(check_pauses(1 + seed % 2, tight, seed) == violations{});
}

TEST_CASE("a loop through ever more actors stops at the shard's limit and is reported") {
  CHECK(checked_app<shard>(1, GENERATE(1, 2), tight).check_full_shard() == violations{});
}

TEST_CASE("the overload check finds a shard without a limit for each actor or for itself") {
  auto limits = tight;
  limits.message_bytes_hard = UINT32_MAX;
  CHECK(check_pauses(1, limits).contains("actors unbounded"));
  limits.work_bytes_hard = UINT32_MAX;
  CHECK(checked_app<shard>(1, 1, limits).check_full_shard().contains("shard unbounded"));
}

TEST_CASE("the overload check finds a shard that fails handlers when it is full") {
  CHECK(checked_app<fails_handlers_when_full>(1, 1, tight)
            .check_full_shard()
            .contains("dead letters"));
}

TEST_CASE("the overload check finds a shard that ignores another's charges or refunds") {
  using without_charges = changes_commands<ignore_notices<work_kind::charge>>;
  using without_refunds = changes_commands<ignore_notices<work_kind::refund>>;
  CHECK(check_pauses<without_charges>(2).contains("actors unbounded"));
  CHECK(check_pauses<without_refunds>(2).contains("items lost"));
}

TEST_CASE("the overload check finds a shard that ignores a pause or a purge") {
  using without_pauses = changes_commands<resume_instead<actor_action::pause>>;
  using without_purges = changes_commands<resume_instead<actor_action::purge>>;
  CHECK(check_pauses<without_pauses>(1).contains("ran while paused"));
  CHECK(check_pauses<without_purges>(1).contains("errors lost"));
}

}  // namespace troupe::durable::overload
