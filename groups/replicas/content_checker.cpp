#include "groups/replicas/content_checker.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "actors/gather.hpp"
#include "actors/loop_actor.hpp"
#include "codec/feature.hpp"
#include "groups/replicas/control.hpp"
#include "groups/tables/neighbours.hpp"
#include "persistence/big_endian.hpp"

namespace troupe::groups {
namespace {

/// Between two checks of the same group, and of any two groups.
constexpr std::chrono::milliseconds same_group_pause{5'000};
constexpr std::chrono::milliseconds next_group_pause{200};
constexpr int pause_per_reading = 200;
/// A slice that takes longer was interrupted, for example because the process was paused.
constexpr std::chrono::milliseconds slice_time_max{50};
constexpr std::chrono::seconds hash_timeout{5};
constexpr std::chrono::seconds content_timeout{30};
constexpr long pinned_states_max = 32;
constexpr std::size_t checker_requests_max = 4096;

}  // namespace

class content_checker::worker {
 public:
  worker(caf::actor_system& system, const node_parts& node, snapshotter_ptr snapshotter)
      : node_(node),
        snapshotter_(std::move(snapshotter)),
        clock_(system.clock()),
        check_at_(clock_.now() + same_group_pause) {
    loop_.start(system, [this](clock::time_point now) { return step(now); });
  }

  void compare(const std::string& group, comparison_done done) {
    const auto entry = node_.groups->find(group);
    if (!entry) {
      return done(raft::unexpected(error{
          error_code::unknown_group, "this node has no replica of group '" + group + "'", {}}));
    }
    // An older leader could not even decode the request.
    if (!codec::supports(entry->level(), codec::feature::comparison_entries)) {
      return done(raft::unexpected(
          error{error_code::refused, "group '" + group + "' is below feature level 5", {}}));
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
          send_control(entry, {codec::control_kind::compare}, true,
                       on_loop<result>(entry, std::move(done)));
        }};
    return &replicas_.insert_or_assign(entry->id(), compared_replica(entry, std::move(io)))
                .first->second;
  }

  template <class Value, class Add>
  void ask_members(const group_entry& entry, std::string_view part, const raft::bytes& data,
                   std::chrono::milliseconds timeout, const actors::gather<Value>& all,
                   Add add) const {
    for (const auto node : entry.monitor()->facts().members.members()) {
      if (node == node_.facts->self) continue;
      ask_part(*node_.links, node, part, data, clock_.now(), timeout,
               all.callback([node, add](Value& value, const result& r) { add(value, node, r); }));
    }
  }

  void poll(const group_entry& entry, raft::log_index index,
            std::function<void(hash_replies)> done) const {
    ask_members(entry, hash_question, raft::bytes(codec::encode_hash_request({entry.id(), index})),
                hash_timeout, actors::gather<hash_replies>(std::move(done)),
                [](hash_replies& replies, raft::node_id node, const result& r) {
                  if (!r) return;
                  if (const auto held = codec::decode_hash_reply(r->data.view())) {
                    replies[node] = *held;
                  }
                });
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
    const auto next = std::min(check_at_, recheck_at_);
    return due_.empty() ? next : std::min(next, std::max(rests_until_, first_due()->second));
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
    for (const auto& entry : node_.groups->all()) {
      if (codec::supports(entry->level(), codec::feature::content_checks)) {
        left_.push_back(entry->id());
      }
    }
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
      if (!codec::supports(entry->level(), codec::feature::comparison_entries)) continue;
      if (auto* const r = woken(entry, now)) r->recheck(now);
    }
  }

  void check_next(clock::time_point now) {
    if (left_.empty()) begin_pass();
    check_at_ = now + pause_;
    if (left_.empty() || !snapshotter_job_.expired()) return;
    const auto entry = node_.groups->find(left_.back());
    left_.pop_back();
    if (!entry || !entry->monitor()->facts().members.contains(node_.facts->self)) return;
    if (!codec::supports(entry->level(), codec::feature::comparison_entries)) {
      return check_without_entry(entry, now);
    }
    if (auto* const r = woken(entry, now)) r->check(now);
  }

  void check_without_entry(const group_entry_ptr& entry, clock::time_point now) {
    using content = raft::expected<persistence::content, persistence::status>;
    const auto snapshotter = snapshotter_->get();
    if (!snapshotter) return;
    const auto job = std::make_shared<int>();
    snapshotter_job_ = job;
    auto ask = on_loop<content>(entry, [this, entry, now, job](const content& own) {
      add_reading_time(clock_.now() - now);
      if (!own) return;
      const actors::gather<collected_hashes> all(
          on_loop<collected_hashes>(entry,
                                    [this, entry](const collected_hashes& found) {
                                      if (auto* const r = replica_for(entry)) r->conclude(found);
                                    }),
          {node_.facts->self,
           {{own->point.index, own->point.term, own->compared_hash()}, entry->copied_at()},
           entry->monitor()->facts().members});
      ask_members(*entry, content_question, raft::bytes(entry->name()), content_timeout, all,
                  [](collected_hashes& found, raft::node_id node, const result& r) {
                    if (is_lack_of_data(r)) found.awaiting_data = node;
                    if (const auto held = replica_of(r)) found.others.push_back({node, *held});
                  });
    });
    actors::send(*snapshotter, actors::content_job{entry->id(), std::move(ask)});
  }

  const node_parts& node_;
  const snapshotter_ptr snapshotter_;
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
  std::weak_ptr<int> snapshotter_job_;  ///< expires when it is handled or dropped

  actors::loop_actor loop_{"content_checker", actors::loop_actor::runs::detached};
  actors::inbox<mail> inbox_{loop_};
};

content_checker::content_checker(caf::actor_system& system, const node_parts& node,
                                 snapshotter_ptr snapshotter)
    : worker_(std::make_unique<worker>(system, node, std::move(snapshotter))) {}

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

response to_response(const replica& held) {
  std::string data;
  persistence::append_big_endian(data, held.content.hash);
  persistence::append_big_endian(data, held.copied_at.value());
  return {raft::bytes(std::move(data)), held.content.index, held.content.term};
}

std::optional<replica> replica_of(const result& answer) {
  constexpr auto number = sizeof(std::uint64_t);
  if (!answer || answer->data.size() != 2 * number) return std::nullopt;
  const auto data = answer->data.view();
  const auto hash = persistence::read_big_endian<std::uint64_t>(data.substr(0, number));
  const auto copied_at = persistence::read_big_endian<std::uint64_t>(data.substr(number));
  return replica{{answer->index, answer->term, hash}, raft::log_index{copied_at}};
}

response lacks_data() {
  return {};
}

bool is_lack_of_data(const result& answer) {
  return answer && answer->data.empty();
}

}  // namespace troupe::groups
