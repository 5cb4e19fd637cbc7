#include "groups/replicas/content_checker.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "actors/gather.hpp"
#include "actors/loop_actor.hpp"
#include "groups/tables/neighbours.hpp"

namespace troupe::groups {
namespace {

/// Between two checks of the same group, and of any two groups.
constexpr std::chrono::milliseconds same_group_pause{5'000};
constexpr std::chrono::milliseconds next_group_pause{200};
constexpr int pause_per_reading = 200;
/// A slice that takes longer was interrupted, for example because the process was paused.
constexpr std::chrono::milliseconds slice_time_max{50};
constexpr std::chrono::seconds hash_timeout{5};
constexpr long pinned_states_max = 32;
constexpr std::size_t checker_requests_max = 4096;

}  // namespace

class content_checker::worker {
 public:
  worker(caf::actor_system& system, const node_parts& node, control_sender control)
      : node_(node),
        sizes_(node.sizes),
        control_(std::move(control)),
        clock_(system.clock()),
        check_at_(clock_.now() + same_group_pause) {
    loop_.start(system, [this](clock::time_point now) { return step(now); });
    sizes_->connect([this] { loop_.wake(); });
  }

  void compare(const std::string& group, comparison_done done) {
    const auto entry = node_.groups->find(group);
    if (!entry) {
      return done(raft::unexpected(error{
          error_code::unknown_group, "this node has no replica of group '" + group + "'", {}}));
    }
    const auto once =
        actors::gather<comparison_result>(std::move(done), raft::unexpected(dropped()))
            .callback([](comparison_result& kept, comparison_result r) { kept = std::move(r); });
    request({entry, [once](compared_replica& r) { r.compare(once); }});
  }

  void reached(raft::group_id group) {
    const auto entry = node_.groups->find(group);
    if (!entry) return;
    // A replica that replays its log may reach many entries before the next step.
    if (auto pinned = pin(*entry)) {
      inbox_.post([&](mail& m) { m.reached.insert_or_assign(entry, *std::move(pinned)); });
    }
  }

  void respond(const raft::bytes& data, completion done) {
    const auto promised = std::make_shared<actors::promise>(std::move(done), dropped());
    const auto asked = codec::decode_hash_request(data.view());
    if (!asked) return promised->fail(error_code::invalid_argument, asked.error().what);
    const auto entry = node_.groups->find(asked->group);
    if (!entry) return promised->fail(error_code::unknown_group, "no such group");
    request({entry, [this, promised, index = asked->index,
                     applied = entry->monitor()->facts().applied](compared_replica& r) {
               const auto held = r.respond(index, applied, clock_.now());
               promised->answer(response{raft::bytes(codec::encode_hash_reply(held)), {}, {}});
             }});
  }

  void stop() {
    loop_.stop_and_wait();
    sizes_->stop();
    static_cast<void>(inbox_.take());
    replicas_.clear();
  }

 private:
  struct input {
    group_entry_ptr entry;
    std::function<void(compared_replica&)> handle;
  };
  struct mail {
    std::map<group_entry_ptr, pinned_replica> reached;
    std::vector<input> inputs;
  };

  static error dropped() {
    return {error_code::overloaded, "the node is stopping, or has too many comparisons", {}};
  }

  void request(input in) const {
    inbox_.post([&](mail& m) {
      if (m.inputs.size() < checker_requests_max) m.inputs.push_back(std::move(in));
    });
  }

  /// A callback for any thread, which runs `handle` on the loop. It may outlive this object.
  template <class Value>
  std::function<void(Value)> on_loop(const group_entry_ptr& entry,
                                     std::function<void(Value)> handle) const {
    return [inbox = inbox_, entry, handle = std::move(handle)](const Value& value) {
      inbox.post([&](mail& m) {
        m.inputs.push_back({entry, [handle, value](compared_replica&) { handle(value); }});
      });
    };
  }

  [[nodiscard]] std::optional<pinned_replica> pin(const group_entry& entry) const {
    if (pin_count_.use_count() > pinned_states_max) return std::nullopt;
    const auto start = entry.monitor()->facts().start;
    auto state = node_.states->pin(entry.id());
    if (!state) return std::nullopt;
    const auto counted =
        std::make_shared<std::pair<decltype(state->records), std::shared_ptr<int>>>(state->records,
                                                                                    pin_count_);
    return pinned_replica{start, {state->point, {counted, counted->first.get()}}};
  }

  /// Null if the group has left this node. One that comes back has another entry.
  compared_replica* replica_for(const group_entry_ptr& entry) {
    if (node_.groups->find(entry->id()) != entry) return nullptr;
    const auto known = replicas_.find(entry->id());
    if (known != replicas_.end() && known->second.entry() == entry) return &known->second;
    compared_replica::host io{
        node_.facts->self, [this, entry] { return pin(*entry); },
        [this, entry](raft::log_index index, std::function<void(hash_replies)> done) {
          poll(*entry, index, on_loop(entry, std::move(done)));
        },
        [this, entry](completion done) {
          control_(entry->exact_name(), {codec::control_kind::compare},
                   on_loop<result>(entry, std::move(done)));
        }};
    return &replicas_.insert_or_assign(entry->id(), compared_replica(entry, std::move(io)))
                .first->second;
  }

  void poll(const group_entry& entry, raft::log_index index,
            std::function<void(hash_replies)> done) const {
    const raft::bytes asked(codec::encode_hash_request({entry.id(), index}));
    const actors::gather<hash_replies> all(std::move(done));
    for (const auto node : entry.monitor()->facts().members.members()) {
      if (node == node_.facts->self) continue;
      ask_part(*node_.links, node, hash_question, asked, clock_.now(), hash_timeout,
               all.callback([node](hash_replies& replies, const result& r) {
                 if (!r) return;
                 if (const auto held = codec::decode_hash_reply(r->data.view())) {
                   replies[node] = *held;
                 }
               }));
    }
  }

  clock::time_point step(clock::time_point now) {
    auto arrived = inbox_.take();
    for (auto& [entry, pinned] : arrived.reached) {
      if (auto* const r = woken(entry, now)) r->reached(std::move(pinned), now);
    }
    for (const auto& in : arrived.inputs) {
      if (auto* const r = woken(in.entry, now)) in.handle(*r);
    }
    if (now >= recheck_at_) recheck_stopped(now);
    if (now >= check_at_) check_next(now);
    if (now >= rests_until_) advance_next(now);
    const auto next = std::min({check_at_, recheck_at_, count_sizes(now)});
    return due_.empty() ? next : std::min(next, std::max(rests_until_, first_due()->second));
  }

  /// Returns when to go on. A count for which no command waits uses a fifth of the time.
  clock::time_point count_sizes(clock::time_point now) {
    const auto began = clock_.now();
    const auto counted = sizes_->count_next();
    if (counted == size_counter::slice::none) return actors::loop_actor::idle;
    if (counted == size_counter::slice::urgent) return now;
    return began + 5 * std::min<clock::duration>(clock_.now() - began, slice_time_max);
  }

  /// replica_for(), for an input.
  compared_replica* woken(const group_entry_ptr& entry, clock::time_point now) {
    auto* const r = replica_for(entry);
    if (r == nullptr) return nullptr;
    auto& due = due_.try_emplace(entry->id(), now).first->second;
    due = std::min(due, now);
    return r;
  }

  using due_times = std::map<raft::group_id, clock::time_point>;
  due_times::iterator first_due() {
    return std::ranges::min_element(due_, {}, &due_times::value_type::second);
  }

  /// Replicas take turns, so a large one does not delay the others. Reading uses half of the time.
  void advance_next(clock::time_point now) {
    const auto next = first_due();
    if (next == due_.end() || next->second > now) return;
    auto& r = replicas_.at(next->first);
    const bool is_checking = r.is_checking();
    next->second = r.advance(now);
    if (next->second == clock::time_point::max()) due_.erase(next);
    const auto took = std::min<clock::duration>(clock_.now() - now, slice_time_max);
    rests_until_ = now + 2 * took;
    if (is_checking) add_reading_time(took);
  }

  void add_reading_time(clock::duration took) {
    paid_until_ = std::max(paid_until_, clock_.now()) + took * pause_per_reading;
    check_at_ = std::max(check_at_, paid_until_);
  }

  void begin_pass() {
    for (const auto& entry : node_.groups->all()) left_.push_back(entry->id());
    pause_ =
        std::max(next_group_pause, same_group_pause / std::max<std::int64_t>(std::ssize(left_), 1));
    const auto has_left = [this](const auto& each) { return !node_.groups->find(each.first); };
    std::erase_if(replicas_, has_left);
    std::erase_if(due_, [this](const auto& each) { return !replicas_.contains(each.first); });
  }

  /// Only a comparison resumes a group that has no majority, and a pass over large or many groups
  /// takes an hour. So these wait neither for their turn nor for the pause after reading.
  void recheck_stopped(clock::time_point now) {
    recheck_at_ = now + same_group_pause;
    for (const auto& entry : node_.groups->all()) {
      const auto differs = entry->differs();
      if (!differs || !differs->has_no_majority) continue;
      if (auto* const r = woken(entry, now)) r->recheck(now);
    }
  }

  void check_next(clock::time_point now) {
    if (left_.empty()) begin_pass();
    check_at_ = now + pause_;
    if (left_.empty()) return;
    const auto entry = node_.groups->find(left_.back());
    left_.pop_back();
    if (!entry || !entry->monitor()->facts().members.contains(node_.facts->self)) return;
    if (auto* const r = woken(entry, now)) r->check(now);
  }

  const node_parts& node_;
  const std::shared_ptr<size_counter> sizes_;
  const control_sender control_;
  caf::actor_clock& clock_;
  const std::shared_ptr<int> pin_count_ = std::make_shared<int>();  ///< shared by each pinned state

  // Only the loop uses these.
  std::map<raft::group_id, compared_replica> replicas_;
  due_times due_;                     ///< of the replicas that have work
  std::vector<raft::group_id> left_;  ///< of this pass over the groups
  std::chrono::milliseconds pause_{};
  clock::time_point check_at_;
  clock::time_point recheck_at_ = check_at_;
  clock::time_point paid_until_{};  ///< the end of the pause for what the checks have read
  clock::time_point rests_until_{};

  actors::loop_actor loop_{"content_checker", actors::loop_actor::runs::detached};
  actors::inbox<mail> inbox_{loop_};
};

content_checker::content_checker(caf::actor_system& system, const node_parts& node,
                                 control_sender control)
    : worker_(std::make_unique<worker>(system, node, std::move(control))) {}

content_checker::~content_checker() {
  stop();
}

void content_checker::compare(const std::string& group, comparison_done done) {
  worker_->compare(group, std::move(done));
}

void content_checker::reached(raft::group_id group) {
  worker_->reached(group);
}

void content_checker::respond(const raft::bytes& request, completion done) {
  worker_->respond(request, std::move(done));
}

void content_checker::stop() {
  worker_->stop();
}

}  // namespace troupe::groups
