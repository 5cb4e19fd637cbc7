#include "groups/replicas/content_checker.hpp"

#include <algorithm>
#include <map>
#include <mutex>

#include "actors/logging.hpp"
#include "groups/tables/neighbours.hpp"
#include "persistence/big_endian.hpp"

namespace troupe::groups {
namespace {

/// A large state takes long to read; a node that times out is asked again in a later round.
constexpr std::chrono::seconds response_timeout{30};
constexpr int pause_per_reading = 200;

/// The shortest pause between groups; also the pause while some node is waiting for data.
constexpr std::chrono::milliseconds short_pause{200};

bool is_same_entry(const replica& one, const replica& other) {
  return one.content.index == other.content.index && one.content.term == other.content.term;
}

/// Results that later comparisons need. Comparisons finish on any thread.
struct findings {
  std::mutex guard;
  /// Per group: the last entry at which all replicas were found equal.
  std::map<raft::group_id, raft::log_index> same_at;
  /// This many groups are checked without the usual pause.
  std::size_t urgent = 0;
};

struct checker_state {
  static inline const char* name = "content_checker";
  checker_state() = default;
  content_checker_options options;
  std::vector<raft::group_id> left;  ///< of this round
  std::size_t groups_in_round = 0;
  std::shared_ptr<findings> found = std::make_shared<findings>();
};

using self_pointer = actors::woken_actor::stateful_pointer<checker_state>;

/// Collects the replicas' responses. The destructor evaluates them, so an unreachable node blocks
/// no thread.
class comparison {
 public:
  comparison(group_entry_ptr entry, replica own, std::size_t members,
             std::shared_ptr<findings> found, std::size_t groups)
      : entry_(std::move(entry)),
        own_(own),
        members_(members),
        found_(std::move(found)),
        groups_(groups) {}
  comparison(const comparison&) = delete;
  comparison& operator=(const comparison&) = delete;
  ~comparison() { judge(); }  // NOLINT(bugprone-exception-escape): only bad_alloc

  void add(raft::node_id node, const result& answer) {
    const std::lock_guard guard(mutex_);
    if (is_lack_of_data(answer)) awaiting_data_ = node;
    if (const auto held = replica_of(answer)) others_.push_back({node, *held});
  }

 private:
  void judge() const {
    compare();
    help();
    // The group may be quiesced, and repairs others or transfers leadership only when woken.
    const bool is_wanted = entry_->differs() || !awaiting_data_.is_none();
    const auto member = is_wanted ? entry_->actor() : std::nullopt;
    if (member) actors::send(*member, actors::flush{});
  }

  /// A replica that was found wrong stays so until it is replaced or found correct.
  void compare() const {
    const auto others = differing(own_, others_);
    if (others.empty()) return agree();
    const auto all = weigh(own_, others_, members_, same_at());
    if (all == verdict_on_data::right) entry_->set_to_heal(others.front());
    const auto known = entry_->differs();
    if (known && (known->is_ours || known->has_no_majority) && all == verdict_on_data::open) return;
    const bool is_ours = all == verdict_on_data::wrong;
    // Below level 2 the hashes also cover the responses in sessions, which may differ.
    const bool has_no_majority =
        entry_->level() >= codec::group_level::level_2 &&
        agreeing(own_, others_) + others.size() == members_ &&
        weigh(own_, others_, members_, raft::log_index::max()) == verdict_on_data::open;
    const difference found{own_.content.index, is_ours, has_no_majority};
    if (known == found) return;
    entry_->set_differs(found);
    for (const auto node : others) {
      actors::log_error("group {}: this node and node {} hold different data at entry {}{}",
                        entry_->name(), to_string(node), to_string(own_.content.index),
                        is_ours ? ", and most nodes agree with that node" : "");
    }
  }

  void agree() const {
    const auto count = agreeing(own_, others_);
    if (count * 2 > members_) entry_->set_differs(std::nullopt);
    if (count < members_) return;
    const std::lock_guard guard(found_->guard);
    found_->same_at[entry_->id()] = own_.content.index;
  }

  /// Any healthy replica can repair a node that has no state or cannot apply an entry.
  void help() const {
    const auto differs = entry_->differs();
    const bool is_sound = !(differs && differs->is_ours) && !wants_data(*entry_);
    if (awaiting_data_.is_none() || !is_sound) return;
    entry_->set_to_heal(awaiting_data_);
    const std::lock_guard guard(found_->guard);
    found_->urgent = groups_;
  }

  [[nodiscard]] raft::log_index same_at() const {
    const std::lock_guard guard(found_->guard);
    const auto at = found_->same_at.find(entry_->id());
    return at == found_->same_at.end() ? raft::log_index{} : at->second;
  }

  group_entry_ptr entry_;
  replica own_;
  std::size_t members_;
  std::shared_ptr<findings> found_;
  std::size_t groups_;
  std::mutex mutex_;
  std::vector<other_replica> others_;
  raft::node_id awaiting_data_;  ///< waits for a snapshot; one node per round
};

void ask_others(const content_checker_options& o, const std::shared_ptr<findings>& found,
                const group_entry_ptr& entry, const replica& own, std::size_t groups,
                clock::time_point now) {
  const auto members = entry->monitor()->facts().members.members();
  if (std::ranges::count(members, o.facts->self) == 0) return;
  const auto all = std::make_shared<comparison>(entry, own, members.size(), found, groups);
  for (const auto node : members) {
    if (node == o.facts->self || !o.links->find(node)) continue;
    ask_part(*o.links, node, content_question, raft::bytes(entry->name()), now, response_timeout,
             [all, node](const result& answer) { all->add(node, answer); });
  }
}

void wake_after(self_pointer self, clock::duration pause) {
  actors::send(self->state.options.ticker,
               actors::wake_request{self->clock().now() + pause, actors::woken_actor(self)});
}

/// A round takes the groups whose members all support the request.
void begin_round(checker_state& state) {
  const auto& local = *state.options.groups;
  for (const auto& entry : local.all()) {
    if (entry->level() >= codec::group_level::level_1) state.left.push_back(entry->id());
  }
  state.groups_in_round = state.left.size();
  const std::lock_guard guard(state.found->guard);
  std::erase_if(state.found->same_at, [&](const auto& same) { return !local.find(same.first); });
}

/// Null if no group is left in this round.
group_entry_ptr take_next_group(checker_state& state) {
  if (state.left.empty()) begin_round(state);
  group_entry_ptr entry;
  for (; !entry && !state.left.empty(); state.left.pop_back()) {
    entry = state.options.groups->find(state.left.back());
  }
  return entry;
}

std::chrono::milliseconds next_pause(const content_checker_options& o, std::size_t groups,
                                     findings& found) {
  const std::lock_guard guard(found.guard);
  if (found.urgent == 0) {
    return std::max(std::min(short_pause, o.pause_min),
                    o.pause_min / static_cast<std::int64_t>(groups));
  }
  --found.urgent;
  return std::min(short_pause, o.pause_min);
}

void look_at_next(self_pointer self) {
  auto& state = self->state;
  const auto& o = state.options;
  const auto entry = take_next_group(state);
  if (!entry) return wake_after(self, o.pause_min);
  const auto begun = self->clock().now();
  const auto me = caf::actor_cast<caf::weak_actor_ptr>(self);
  auto done = [o, entry, begun, me, groups = state.groups_in_round, all = state.found,
               &time = self->clock()](const auto& found) {
    const auto now = time.now();
    if (found) {
      const group_content own{found->point.index, found->point.term, found->compared_hash()};
      ask_others(o, all, entry, {own, entry->copied_at()}, groups, now);
    }
    if (auto alive = caf::actor_cast<caf::strong_actor_ptr>(me)) {
      const auto pause = std::max<actors::clock::duration>(next_pause(o, groups, *all),
                                                           (now - begun) * pause_per_reading);
      actors::send(o.ticker,
                   actors::wake_request{now + pause, caf::actor_cast<actors::woken_actor>(alive)});
    }
  };
  actors::send(o.snapshotter, actors::content_job{entry->id(), std::move(done)});
}

actors::woken_actor::behavior_type make_checker(self_pointer self,
                                                content_checker_options options) {
  self->state.options = std::move(options);
  wake_after(self, self->state.options.pause_min);
  return {[=](actors::woken) { look_at_next(self); }};
}

}  // namespace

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

std::vector<raft::node_id> differing(const replica& own, const std::vector<other_replica>& others) {
  std::vector<raft::node_id> found;
  for (const auto& [node, held] : others) {
    if (is_same_entry(held, own) && held.content.hash != own.content.hash) found.push_back(node);
  }
  return found;
}

std::size_t agreeing(const replica& own, const std::vector<other_replica>& others) {
  const auto agrees = [&](const other_replica& o) {
    return is_same_entry(o.held, own) && o.held.content.hash == own.content.hash;
  };
  return 1 + static_cast<std::size_t>(std::count_if(others.begin(), others.end(), agrees));
}

verdict_on_data weigh(const replica& own, const std::vector<other_replica>& others,
                      std::size_t members, raft::log_index same_at) {
  std::map<std::uint64_t, std::size_t> witnesses;
  const auto receive = [&](const replica& held) {
    if (is_same_entry(held, own) && held.copied_at <= same_at) ++witnesses[held.content.hash];
  };
  receive(own);
  for (const auto& other : others) receive(other.held);
  for (const auto& [hash, count] : witnesses) {
    if (count * 2 <= members) continue;
    return hash == own.content.hash ? verdict_on_data::right : verdict_on_data::wrong;
  }
  return verdict_on_data::open;
}

actors::woken_actor spawn_content_checker(caf::actor_system& system,
                                          content_checker_options options) {
  return system.spawn(make_checker, std::move(options));
}

}  // namespace troupe::groups
