#include "groups/processing/actor_replica.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "actors/io_scheduler.hpp"
#include "groups/processing/hosted_processor.hpp"
#include "groups/processing/query_pool.hpp"

namespace troupe::groups {
namespace {

/// After this long the actor commits what it has, and lets others run.
constexpr std::chrono::milliseconds processor_turn{5};
constexpr std::chrono::milliseconds stalled_commit_pause{5};

/// Reading the clock costs 10% of a small command. So while commands are quick, it is read after
/// every few, and after each again once they are not.
class turn_clock {
 public:
  explicit turn_clock(caf::actor_clock& source)
      : source_(source), read_at_(source.now()), end_(read_at_ + processor_turn) {}

  [[nodiscard]] bool is_up_after(std::size_t applied) {
    constexpr std::chrono::microseconds quick{20};
    constexpr std::size_t stride_max = 8;
    if (applied < next_reading_) return false;
    const auto before = std::exchange(read_at_, source_.now());
    stride_ = read_at_ - before < quick ? std::min(2 * stride_, stride_max) : 1;
    next_reading_ = applied + stride_;
    return read_at_ >= end_;
  }

 private:
  caf::actor_clock& source_;
  clock::time_point read_at_;
  clock::time_point end_;
  std::size_t stride_ = 1;
  std::size_t next_reading_ = 1;
};

}  // namespace

void await_actor_replica(const persistence::group_state& data) {
  set_time_use(data, actors::monitored_state::timing::unknown);
}

void keep_time(const persistence::group_state& data) {
  set_time_use(data, actors::monitored_state::timing::timed);
}

void set_frees_space(const persistence::group_state& data,
                     std::function<bool(std::string_view command)> decide) {
  if (const auto* known = dynamic_cast<const actors::monitored_state*>(&data)) {
    known->set_frees_space(std::move(decide));
  }
}

actor_replica::actor_replica(caf::scheduled_actor& self, std::shared_ptr<hosted_processor> hosted,
                             std::shared_ptr<query_pool> pool, bool reloads)
    : self_(self), hosted_(std::move(hosted)), pool_(std::move(pool)), reloads_(reloads) {}

/// The first turn is on a thread for processors, never on an I/O thread. So loaded() can run in it
/// even if the processor `loads_aside`, and the actor's own handlers wait for it like Troupe's.
std::shared_ptr<actor_replica> actor_replica::start(
    caf::scheduled_actor& self, std::shared_ptr<processor> served,
    const std::shared_ptr<persistence::group_state>& data, std::shared_ptr<query_pool> pool) {
  const auto hosted = std::make_shared<hosted_processor>(
      std::make_shared<served_processor>(std::move(served)), actors::monitored_state::of(data));
  if (!hosted->load([&] { return hosted->data().has_stopped(); })) {
    self.quit(caf::exit_reason::user_shutdown);
  }
  if (hosted->served().may_block) actors::move_to_blocking_threads(self);
  if (hosted->served().never_blocks) actors::move_to_io_threads(self);
  return std::make_shared<actor_replica>(self, hosted, std::move(pool), false);
}

actor_replica::~actor_replica() {
  hosted_->retire();
}

host_actor actor_replica::handle() const {
  return caf::actor_cast<host_actor>(self_.ctrl());
}

void actor_replica::apply(const actors::apply_batch& batch, const apply_promise& promise) {
  turn_clock turn(self_.clock());
  const auto is_over = [&turn](std::size_t applied) { return turn.is_up_after(applied); };
  reply_or_pause(hosted_->apply(batch, is_over), promise);
}

void actor_replica::reply_or_pause(std::optional<actors::apply_done> done, apply_promise promise) {
  if (done) {
    done->takes_it_again = reloads_;
    promise.deliver(*std::move(done));
    return;
  }
  // This group waits for the store, but the thread does not.
  stalled_ = std::move(promise);
  caf::delayed_anon_send(handle(), stalled_commit_pause, own_reminder{own_reminder::task::commit});
}

void actor_replica::remind(own_reminder reminder) {
  if (reminder.what == own_reminder::task::drop_view) {
    viewed_ = {};
  } else if (auto promise = std::exchange(stalled_, std::nullopt)) {
    reply_or_pause(hosted_->commit(), *std::move(promise));
  }
}

/// A view keeps old data from being deleted, so it lasts only for the queries that are queued now.
const persistence::state_view& actor_replica::view_of(
    const std::shared_ptr<persistence::group_state>& data) {
  const auto applied = data->applied();
  if (viewed_.view && viewed_.data == data && viewed_.applied == applied) return *viewed_.view;
  if (!viewed_.view) actors::send(handle(), own_reminder{own_reminder::task::drop_view});
  viewed_ = {data->view(), data, applied};
  return *viewed_.view;
}

void actor_replica::query(actors::query_job& job) {
  const auto& object = hosted_->served().object;
  auto& monitor = hosted_->data().monitor();
  const auto end = self_.clock().now() + processor_turn;
  const persistence::state_view* view = nullptr;
  const actors::processor_call call(monitor, actors::activity::query);
  for (auto q = job.queries.begin(); q != job.queries.end(); ++q) {
    const auto now = self_.clock().now();
    if (now >= end && q != job.queries.begin()) {
      actors::query_job rest{
          {std::make_move_iterator(q), std::make_move_iterator(job.queries.end())}, job.data};
      return actors::send(handle(), std::move(rest));
    }
    if (object->query_may_scan(q->request.view())) {
      pool_->answer(object, std::move(*q), job.data);
      continue;
    }
    if (view == nullptr) view = &view_of(job.data);
    answer_query(*object, *q, *view, now, &monitor, viewed_.applied);
  }
}

void actor_replica::role_changed(const member_state& now) {
  hosted_->role_changed(now);
}

}  // namespace troupe::groups
