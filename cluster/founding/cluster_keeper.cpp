#include "cluster/founding/cluster_keeper.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "actors/logging.hpp"
#include "cluster/directory/app_table.hpp"
#include "cluster/founding/anchor_watch.hpp"
#include "cluster/founding/founding_file.hpp"
#include "cluster/founding/founding_messages.hpp"
#include "cluster/founding/publish_founding.hpp"
#include "groups/channels/channel_carrier.hpp"

namespace troupe::groups {
namespace {

constexpr const char* peers_part = "#peers";
constexpr int requests_per_timeout = 3;
/// A program's groups are founded together if it adds each within this many ticks of the last.
constexpr int registration_ticks = 3;
/// A program that keeps adding has them founded in batches. Each batch costs time in proportion to
/// all groups, so the batches must grow with them.
constexpr std::chrono::milliseconds batching_per_founded_group{2};
/// Deciding takes time in proportion to the number of groups; this bounds its share of a core.
constexpr int pause_per_work = 5;
/// Each replica that starts changes the state, which is then written and sent as a whole. Nothing
/// waits for that unless a group is to be founded, so it happens less often with more groups.
constexpr std::chrono::microseconds pause_per_founded_group{200};
/// A cluster that has this node as a member dials it within this time; see peer_dialer.cpp.
constexpr std::chrono::milliseconds listening_before_founding{400};
/// A peer that has not completed a handshake within this share of the timeout is not consulted.
constexpr int handshakes_per_timeout = 5;
/// Each step looks at the groups that are not founded yet; the others wait for their turn.
constexpr std::size_t unfounded_max = 1024;

struct peer_exchange {
  explicit peer_exchange(clock::time_point now) : outcome_at(now) {}

  reach outcome = reach::untried;
  clock::time_point outcome_at;
  bool is_given_up = false;  ///< see give_up_on_handshakes()
  bool is_asked = false;
  clock::time_point ask_at;
  clock::time_point retry_at;
  std::vector<codec::process_claim> sent_claims;
  std::uint64_t sent_version = 0;
  std::size_t sent_wanted = 0;
  std::uint64_t answered_round = 0;
  std::uint64_t seen_version = 0;    ///< of its state, here
  std::uint64_t acked_version = 0;   ///< of this node's state, there
  std::uint64_t accepted_round = 0;  ///< in which it last accepted this process
  std::size_t other_foundings = 0;
};

class keeper {
 public:
  keeper(const caf::actor_clock& time, cluster_parts node, std::string path,
         codec::founding_state stored)
      : clock_(time),
        node_(std::move(node)),
        path_(std::move(path)),
        stored_(stored),
        founder_(facts().self, facts().birth, std::move(stored), placement::directory_group),
        version_base_(static_cast<std::uint64_t>(started_.time_since_epoch().count()) ^
                      facts().birth) {
    for (const auto group : node_.log->groups_with_history()) {
      if (!node_.log->replica(group)) founder_.holds(group, {}, 0);  // shards have no founding
    }
    publish();
  }

  void added() {
    const auto now = clock_.now();
    first_added_ = std::min(first_added_, now);
    const auto longest = timeout() + (batching_per_founded_group * std::ssize(stored_.groups));
    register_at_ = std::min(now + (registration_ticks * facts().tick), first_added_ + longest);
    const bool may_found_cluster = stored_.groups.empty() && !facts().listed.empty();
    if (may_found_cluster) {
      register_at_ = std::max(register_at_, started_ + listening_before_founding);
    }
  }

  void take(const held_replica& report) {
    founder_.follows(report.leader, report.group);
    founder_.holds(report.group, report.derived, report.lineage);
    founder_.committed(report.committed);
  }

  void take(const anchor_status& status) {
    anchor_.receive(status, !founder_.without_processor(anchor_.group()).empty());
  }

  void take(const peer_question& question) {
    const auto report = codec::decode_peer_report(question.report.view());
    if (!report) return question.done->fail(error_code::invalid_argument, report.error().what);
    if (!table().contains(report->node)) {
      return question.done->fail(error_code::unknown_peer, "not a member");
    }
    receive(*report, 0);
    question.done->answer(response{raft::bytes(report_for(exchange_of(report->node))), {}, {}});
  }

  void take(const peer_response& answered) {
    auto& peer = exchange_of(answered.peer);
    peer.is_asked = false;
    const auto report = codec::decode_peer_report(answered.report.view());
    if (report && report->node == answered.peer) return receive(*report, answered.round);
    peer.ask_at = peer.retry_at = clock_.now() + facts().tick;
  }

  /// True once that is durable.
  bool forget(raft::group_id group) {
    founder_.removed(group);
    return store();
  }

  /// Acts on all events so far. Returns the time by which it is to be called again.
  clock::time_point act(const cluster_keeper_actor& self) {
    const auto now = clock_.now();
    bool is_postponed = false;
    const auto give_up_at = give_up_on_handshakes(now);
    follow_links(now);
    for (const auto peer : table().settle(now)) resend_to(peer);
    if (now >= register_at_) register_groups();
    if (now >= decide_at_) {
      decide(now);
      decide_at_ = now + (pause_per_work * (clock_.now() - now - std::exchange(writing_, {})));
      if (is_settled_) decide_at_ += pause_per_founded_group * std::ssize(stored_.groups);
    } else {
      is_postponed = true;
    }
    log_obstacles(now);
    want_stand_ins(now);
    auto next = std::min({register_at_, give_up_at, watch_anchor(self, now)});
    if (is_postponed) next = std::min(next, decide_at_);
    const auto claims = table().claims(now);
    for (auto& [id, peer] : peers_) next = std::min(next, exchange_with(id, claims, self, now));
    return next;
  }

 private:
  [[nodiscard]] const node_facts& facts() const { return *node_.facts; }
  [[nodiscard]] peer_table& table() const { return *facts().nodes; }
  [[nodiscard]] std::chrono::milliseconds timeout() const {
    return facts().tick * facts().election_timeout_ticks;
  }
  [[nodiscard]] bool has_apps() const { return node_.apps && !node_.apps->all().empty(); }

  // ---- peers ------------------------------------------------------------------------------------

  peer_exchange& exchange_of(raft::node_id id) {
    return peers_.try_emplace(id, clock_.now()).first->second;
  }

  void follow_links(clock::time_point now) {
    for (auto [id, outcome] : table().reaches(now)) {
      auto& peer = exchange_of(id);
      peer.is_given_up = peer.is_given_up && outcome == reach::untried;
      if (peer.is_given_up) outcome = reach::unreachable;
      if (std::exchange(peer.outcome, outcome) == outcome) continue;
      has_changed_ = true;
      peer.outcome_at = now;
      peer.seen_version = 0;
      peer.ask_at = {};
      if (outcome == reach::unreachable) {
        founder_.unreachable(id);
      } else if (outcome >= reach::rejection) {
        founder_.rejected(id, outcome == reach::rejects_with_data);
      } else {
        founder_.connected(id);
      }
    }
  }

  /// A host that is switched off must not delay an election. A new cluster waits for the dialer's
  /// own limit instead, as it may skip the peer. The peer table keeps `untried`, because
  /// node_protection would lock out a peer that is only slow. Returns when to look again.
  clock::time_point give_up_on_handshakes(clock::time_point now) {
    auto next = clock::time_point::max();
    if (stored_.groups.empty()) return next;
    follow_links(now);
    for (auto& [id, peer] : peers_) {
      if (peer.outcome != reach::untried || !table().contains(id)) continue;
      const auto limit = peer.outcome_at + (timeout() / handshakes_per_timeout);
      if (now < limit) {
        next = std::min(next, limit);
      } else {
        peer.is_given_up = true;
      }
    }
    return next;
  }

  /// Messages to or from the peer were dropped until now, as if the link had been down.
  void resend_to(raft::node_id peer) const { node_.link_changes->messages_lost(peer); }

  [[nodiscard]] std::string report_for(const peer_exchange& peer) const {
    return codec::encode_peer_report(
        {facts().self, facts().address_of(facts().self), table().claims(clock_.now()), version_,
         peer.seen_version, peer.acked_version == version_ ? std::string{} : encoded_, wanted_});
  }

  clock::time_point exchange_with(raft::node_id id, const std::vector<codec::process_claim>& claims,
                                  const cluster_keeper_actor& self, clock::time_point now) {
    auto& peer = peers_.at(id);
    if (peer.is_asked || !table().is_connected(id)) return clock::time_point::max();
    if (now < peer.retry_at) return peer.retry_at;
    const auto round = table().round();
    const bool has_update = peer.answered_round < round || peer.sent_version != version_ ||
                            peer.sent_claims != claims || peer.sent_wanted != wanted_.size();
    if (!has_update && now < peer.ask_at) return peer.ask_at;
    peer.is_asked = true;
    peer.ask_at = now + (timeout() / requests_per_timeout);
    peer.sent_claims = claims;
    peer.sent_version = version_;
    peer.sent_wanted = wanted_.size();
    ask_part(*node_.links, id, peers_part, raft::bytes(report_for(peer)), now, 2 * timeout(),
             [to = self.address(), id, round](const result& answer) {
               send_to(to, peer_response{id, round, answer ? error_code::ok : answer.error().code,
                                         answer ? answer->data : raft::bytes{}});
             });
    return clock::time_point::max();
  }

  void receive(const codec::peer_report& report, std::uint64_t asked_in_round) {
    const auto now = clock_.now();
    follow_links(now);
    auto& peer = exchange_of(report.node);
    peer.acked_version = report.seen_version;
    if (report.version != peer.seen_version) {
      auto state = codec::decode_founding_state(report.state);
      if (!state) {
        // No process is accepted before its foundings are compared. The next response has them.
        peer.ask_at = {};
        if (!report.state.empty()) peer.retry_at = now + timeout();
        return;
      }
      peer.seen_version = report.version;
      founder_.receive(report.node, std::move(*state));
      compare_foundings(report.node);
      has_changed_ = true;
    }
    peer.answered_round = std::max(peer.answered_round, asked_in_round);
    table().receive(report, asked_in_round, now);
    for (const auto& name : report.wanted) stand_in(name, now);
    if (peer.other_foundings != 0) note_other_foundings(report.node);
    const auto own = std::ranges::find(report.claims, facts().self, &codec::process_claim::node);
    const auto accepted = own == report.claims.end() ? 0 : own->accepted_round;
    if (std::exchange(peer.accepted_round, accepted) != accepted && accepted != 0) {
      resend_to(report.node);
    }
  }

  void compare_foundings(raft::node_id id) {
    auto groups = founder_.conflicts_with(id);
    exchange_of(id).other_foundings = groups.size();
    table().set_other_foundings(id, std::move(groups));
  }

  void note_other_foundings(raft::node_id id) const {
    const auto message = "nodes " + to_string(std::min(id, facts().self)) + " and " +
                         to_string(std::max(id, facts().self)) +
                         " hold groups that were founded separately, and exchange no messages for "
                         "them; keep both data directories and run troupectl doctor";
    actors::log_error("{}", message);
    table().note({id, facts().address_of(id), false, rejection_reason::other_cluster, message},
                 clock_.now());
  }

  // ---- founding ---------------------------------------------------------------------------------

  void register_groups() {
    first_added_ = register_at_ = clock::time_point::max();
    auto all = node_.groups->all();
    std::erase_if(all, [](const auto& entry) { return entry->is_shard(); });
    // A program that has added nothing yet founds no cluster, unless it has finished adding.
    const bool is_idle = all.size() == 1 && all.front()->id() == placement::directory_group;
    if (is_idle && !has_apps() && (!node_.apps || node_.apps->is_adding())) return;
    for (const auto& entry : all) founder_.registered(entry->id());
    anchor_.poll_soon();
    if (std::exchange(is_settled_, false)) decide_at_ = {};
  }

  clock::time_point watch_anchor(const cluster_keeper_actor& self, clock::time_point now) {
    const bool is_awaited = !anchor_.group().is_none() && (!anchor_.view() || !unfounded_.empty());
    const auto interval = is_awaited ? facts().tick : timeout() / requests_per_timeout;
    return anchor_.poll(
        *node_.groups, now, interval, timeout(),
        [to = self.address()](anchor_status status) { send_to(to, std::move(status)); });
  }

  void decide(clock::time_point now) {
    const bool is_dirty = std::exchange(has_changed_, false) || founder_.version() != published_;
    if (is_dirty) anchor_.follow(founder_.anchor());
    founding_inputs inputs{facts().listed,
                           facts().begin_incomplete && now >= started_ + timeout(),
                           {},
                           anchor_.view()};
    for (const auto& [id, known] : table().remembered()) {
      if (id != facts().self && !known.removed && known.birth != 0) {
        inputs.storage_ids[id] = known.birth;
      }
    }
    if (!is_dirty && inputs == inputs_ && !anchor_.is_proposal_overdue(now)) return;
    inputs_ = std::move(inputs);
    auto entry = founder_.step(inputs_);
    anchor_.follow(founder_.anchor());
    if (!store()) return;
    publish();
    entry.deciders = founder_.state().deciders;  // the leader checks that they are still current
    anchor_.propose(*node_.groups, std::move(entry), now, timeout());
  }

  bool store() {
    if (founder_.version() == published_) return true;
    auto durable = durable_part(founder_.state());
    if (durable == stored_) return true;
    const auto before = clock_.now();
    const auto written = write_foundings(path_, durable);
    writing_ = clock_.now() - before;
    if (!written.ok()) {
      actors::log_warning("no group can be founded: {}", written.message());
      return false;
    }
    stored_ = std::move(durable);
    return true;
  }

  /// Whether groups that are not founded here are another node's to hand over.
  [[nodiscard]] bool waits_to_be_added() const {
    const auto& deciders = founder_.state().deciders;
    const bool is_joining = deciders && deciders->members.empty();
    return is_joining || std::ranges::any_of(founder_.obstacles(), [](const auto& each) {
             return each.second == obstacle::has_history;
           });
  }

  void publish_reused_ids() const {
    if (!node_.carrier) return;
    std::set<raft::group_id> reused;
    for (const auto& [id, record] : founder_.state().groups) {
      if (record.removals != 0) reused.insert(id);
    }
    node_.carrier->reused_ids.set(std::move(reused));
  }

  void publish() {
    if (std::exchange(published_, founder_.version()) != founder_.version()) {
      version_ = std::max<std::uint64_t>(version_base_ + published_, 1);
      encoded_ = codec::encode_founding_state(founder_.state());
      for (const auto& [id, peer] : peers_) compare_foundings(id);
      publish_reused_ids();
    }
    table().set_founding_waits_for(awaited_nodes(founder_.obstacles(), table().addresses()));
    const bool waits = waits_to_be_added();
    unfounded_.clear();
    is_settled_ = true;
    for (const auto& [id, record] : founder_.state().groups) {
      founding_status status{std::nullopt, record.founded.has_value(),
                             founder_.without_processor(id)};
      // Until it is founded, the directory leaves no trace on disk.
      const bool is_wanted = record.is_registered && id != placement::directory_group;
      if (record.founded || (waits && is_wanted)) status.start = founder_.start_of(id);
      const bool is_awaited = record.is_registered && !record.founded;
      is_settled_ = is_settled_ && !is_awaited && status.without_processor.empty();
      publish_founding(table(), node_, id, std::move(status));
      if (record.founded || !is_wanted || unfounded_.size() >= unfounded_max) continue;
      if (auto entry = node_.groups->find(id)) unfounded_.push_back(std::move(entry));
    }
  }

  /// A group that clients write to during a roll-out does not wait for the other nodes' programs.
  void want_stand_ins(clock::time_point now) {
    std::erase_if(wanted_, [this](const std::string& name) {
      const auto founding = table().founding_of(codec::group_id_of(name));
      return founding.is_founded && founding.without_processor.empty();
    });
    if (!anchor_.view()) return;
    for (const auto& entry : unfounded_) {
      const bool is_known = std::ranges::find(wanted_, entry->name()) != wanted_.end();
      if (is_known || wanted_.size() >= codec::wanted_groups_max) continue;
      const auto since = table().requested_since(entry->id());
      if (since && now >= *since + (timeout() / requests_per_timeout)) {
        wanted_.push_back(entry->name());
      }
    }
  }

  /// Not while the program may still be adding its own groups.
  void stand_in(const std::string& name, clock::time_point now) {
    const bool is_adding = now < started_ + timeout() || register_at_ != clock::time_point::max();
    if (!anchor_.view() || is_adding || node_.groups->find(name)) return;
    if (standing_in_.insert(name).second) node_.add_stand_in(name);
  }

  void log_obstacles(clock::time_point now) {
    const auto& deciders = founder_.state().deciders;
    if (!deciders || deciders->order != 0 || (unfounded_.empty() && !has_apps())) return;
    if (now < started_ + timeout()) return;
    auto why = why_no_new_cluster(founder_.obstacles(), table().addresses());
    if (why.empty() || why == logged_) return;
    actors::log_warning("{}", why);
    logged_ = std::move(why);
  }

  /// Completions outlive a keeper that has exited, and must not keep it alive.
  template <class Message>
  static void send_to(const caf::actor_addr& to, Message message) {
    if (auto alive = caf::actor_cast<caf::strong_actor_ptr>(to)) {
      actors::send(caf::actor_cast<cluster_keeper_actor>(alive), std::move(message));
    }
  }

  const caf::actor_clock& clock_;
  cluster_parts node_;
  std::string path_;
  clock::time_point started_ = clock_.now();
  codec::founding_state stored_;  ///< in the file
  founder founder_;
  bool has_changed_ = true;  ///< an input of the founder that its version does not show
  founding_inputs inputs_;
  clock::time_point decide_at_;
  clock::duration writing_{};  ///< of the latest write

  /// Makes the versions of different processes, also of clones, differ.
  std::uint64_t version_base_;
  std::uint64_t published_ = 0;  ///< the founder's version that `encoded_` and the table have
  std::uint64_t version_ = 0;    ///< the same, as peers see it
  std::string encoded_;
  std::map<raft::node_id, peer_exchange> peers_;

  clock::time_point first_added_ = clock::time_point::max();
  clock::time_point register_at_ = clock::time_point::max();
  std::vector<group_entry_ptr> unfounded_;
  bool is_settled_ = false;          ///< no group waits for its founding, or for a node's processor
  std::vector<std::string> wanted_;  ///< see codec::peer_report
  std::set<std::string> standing_in_;
  std::string logged_;
  anchor_watch anchor_;
};

struct cluster_keeper_state {
  static inline const char* name = "cluster_keeper";
  cluster_keeper_state() = default;
  std::unique_ptr<keeper> rules;
  bool flush_sent = false;
  clock::time_point wakes_at = clock::time_point::max();
};

using cluster_keeper_self = cluster_keeper_actor::stateful_pointer<cluster_keeper_state>;

void act_soon(cluster_keeper_self self) {
  if (std::exchange(self->state.flush_sent, true)) return;
  actors::send(cluster_keeper_actor(self), actors::flush{});
}

void act_now(cluster_keeper_self self) {
  auto& state = self->state;
  state.flush_sent = false;
  const auto next = state.rules->act(cluster_keeper_actor(self));
  const auto now = self->clock().now();
  if (state.wakes_at > now && state.wakes_at <= next) return;
  state.wakes_at = next;
  self->delayed_send(cluster_keeper_actor(self),
                     std::chrono::ceil<std::chrono::milliseconds>(std::max(next, now) - now),
                     actors::woken{});
}

cluster_keeper_actor::behavior_type make_cluster_keeper(cluster_keeper_self self,
                                                        const cluster_parts& node,
                                                        const std::string& path) {
  auto stored = read_foundings(path);
  if (!stored) {
    node.fatal(stored.error());
    return cluster_keeper_actor::behavior_type::make_empty_behavior();
  }
  self->state.rules = std::make_unique<keeper>(self->clock(), node, path, std::move(*stored));
  auto* const rules = self->state.rules.get();
  rules->added();
  act_soon(self);
  const auto take = [self, rules](const auto& event) {
    rules->take(event);
    act_soon(self);
  };
  return {
      [=](actors::flush) { act_now(self); },
      [=](actors::woken) { act_soon(self); },
      [=](const peer_question& question) { take(question); },
      [=](const peer_response& answered) { take(answered); },
      [=](const anchor_status& status) { take(status); },
      [=](const held_replica& report) { take(report); },
      [=](groups_added) {
        rules->added();
        act_soon(self);
      },
      [=](const forget_founding& forget) {
        act_soon(self);
        if (rules->forget(forget.group)) return forget.done->answer(response{});
        forget.done->fail(error_code::storage_failed, "cannot write " + path);
      },
  };
}

}  // namespace

cluster_keeper_actor spawn_cluster_keeper(caf::actor_system& system, cluster_parts node,
                                          std::string path) {
  return actors::spawn_blocking(system, make_cluster_keeper, std::move(node), std::move(path));
}

void serve_peer_reports(neighbours& others, const node_parts& node) {
  others.serve(peers_part, [running = node.keeper](raft::bytes report, completion done) {
    const error dropped{error_code::shutting_down, "the node is starting or stopping", {}};
    const auto promised = std::make_shared<actors::promise>(std::move(done), dropped);
    if (const auto to = running->get()) {
      actors::send(*to, peer_question{std::move(report), promised});
    }
  });
}

}  // namespace troupe::groups
