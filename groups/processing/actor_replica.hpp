// actor_replica: the handlers of an actor that runs a processor object, which is either the
// processor host or a user's actor from troupe::add_actor(). It adds to hosted_processor what needs
// an actor: short turns, pauses and replies. Independent of the actor's other messages.
//
//   accepts  apply_batch   replies with apply_done once the batch is in the state store
//            query_job     completes each query, here or in the query pool; after 5 ms it sends
//                          the rest to itself
//            leadership    becomes the processor's hooks
//            own_reminder  from itself
//   blocks   if the processor does
//   bound    one apply_batch at a time, which the FSM caller ensures
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "actors/messages.hpp"
#include "persistence/group_state.hpp"
#include "troupe/processor.hpp"

namespace troupe::groups {

class hosted_processor;
class query_pool;

struct own_reminder {
  enum class task : std::uint8_t {
    commit,     ///< the store was stalled
    drop_view,  ///< the queries that were queued have shared it
  };
  task what = task::commit;
};

using host_actor = actors::processor_actor::extend<caf::reacts_to<own_reminder>>;

/// Call it before a user's actor is spawned: commands then wait until it is known whether they need
/// the time.
void await_actor_replica(const persistence::group_state& data);
/// For a processor actor that handles the messages itself; see troupe::processor_protocol.
void keep_time(const persistence::group_state& data);
void set_frees_space(const persistence::group_state& data,
                     std::function<bool(std::string_view command)> decide);

class actor_replica {
 public:
  using apply_promise = caf::typed_response_promise<actors::apply_done>;

  /// `self` is a host_actor. With `reloads`, it loads the processor again after a batch that was
  /// not committed; otherwise the replica restarts then.
  actor_replica(caf::scheduled_actor& self, std::shared_ptr<hosted_processor> hosted,
                std::shared_ptr<query_pool> pool, bool reloads);
  /// For a user's actor in its first turn: loads `served`, and moves the actor to the threads that
  /// its options ask for.
  static std::shared_ptr<actor_replica> start(caf::scheduled_actor& self,
                                              std::shared_ptr<processor> served,
                                              const std::shared_ptr<persistence::group_state>& data,
                                              std::shared_ptr<query_pool> pool);
  /// Calls processor::leader_stopped() if the replica leads.
  ~actor_replica();
  actor_replica(const actor_replica&) = delete;
  actor_replica& operator=(const actor_replica&) = delete;

  void apply(const actors::apply_batch& batch, const apply_promise& promise);
  void query(actors::query_job& job);
  void role_changed(const member_state& now);
  void remind(own_reminder reminder);

 private:
  /// The view that consecutive queries share, and what it is a view of.
  struct shared_view {
    std::unique_ptr<persistence::state_view> view;
    std::shared_ptr<persistence::group_state> data;
    raft::log_index applied;
  };

  [[nodiscard]] host_actor handle() const;
  void reply_or_pause(std::optional<actors::apply_done> done, apply_promise promise);
  const persistence::state_view& view_of(const std::shared_ptr<persistence::group_state>& data);

  caf::scheduled_actor& self_;
  const std::shared_ptr<hosted_processor> hosted_;
  const std::shared_ptr<query_pool> pool_;
  const bool reloads_;
  std::optional<apply_promise> stalled_;
  shared_view viewed_;
};

}  // namespace troupe::groups

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::groups::own_reminder)
