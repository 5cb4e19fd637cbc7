// feature: what each feature level (group_level.hpp) enables. Code asks for a feature by name and
// never compares level numbers, so this table is the only place that has them. A feature up to
// oldest_live_level is listed only while it decides what stored data means. Independent of how a
// group's level is raised.
#pragma once

#include <cstdint>

#include "codec/group_level.hpp"

namespace troupe::codec {

/// A feature's value is the level that enables it. Stored logs and older nodes depend on that, so
/// a released value never changes.
enum class feature : std::uint8_t {
  // ---- the engine -------------------------------------------------------------------------------
  /// Log segments are salted, so that a command's bytes cannot pass for a log record.
  salted_segments = 1,
  /// A node whose data directory is a copy catches up before it votes.
  copy_checks = 1,
  /// Sessions expire by the time that has passed, and not by the greatest timestamp.
  measured_session_time = 1,
  /// Each replica keeps a digest of what its entries have written.
  replica_digests = 2,
  /// A session can require that its commands are applied in the order of their sequence numbers.
  ordered_sessions = 5,
  /// The exception for reading the value of a failed result names its error.
  named_missing_values = 5,
  /// One log entry can hold several commands, each at an index of its own.
  bundles = 7,
  /// A session keeps a command's whole outcome, so that a retry gets what the first attempt got.
  exact_retries = 8,
  /// A new session can keep its replies in rows that it reuses, and have more commands in flight.
  reply_slots = 8,
  /// A rescue moves the log index forward, beyond every index that the lost nodes may have used.
  rescue_leaps = 8,
  /// A node cancels a wait that it has forwarded, once that has ended.
  cancelled_waits = 8,
  /// Groups send each other messages, and a command names its caller.
  channels = 8,

  // ---- the cluster ------------------------------------------------------------------------------
  /// Workers can register apps in the directory.
  worker_apps = 3,
  /// An app's shard count can change, in a running cluster or after a restore.
  resharding = 5,
  /// Groups of a kind are created and removed at run time. Their session IDs differ between groups.
  kinds = 6,
  /// The directory records that a shard has started, so that empty replicas cannot start it again.
  start_records = 7,
  /// Without placement, shards follow the members that the directory records for the cluster.
  cluster_members = 7,
  /// A restore holds its groups in the directory, instead of pausing placement.
  group_holds = 7,
  /// A kind can have its own number of replicas, and be kept in certain zones.
  kind_layouts = 7,
  /// Many small groups of kinds may be moved at once.
  small_moves = 7,
  /// The directory takes more than 10,000 groups.
  many_groups = 7,
  /// A group rejects commands from a restore's check of its data until its voters are back.
  closed_groups = 8,
  /// The directory also decides the members while every node holds every group.
  assigned_roles = 8,
  /// A backup has the number of replicas and the zones of each kind.
  saved_layouts = 8,
  /// A kind and its groups can have a size and a write rate that they may not exceed.
  quotas = 8,
  /// A node whose disk fills has the leaders stop the groups that grow most, and reports them.
  growth_stops = 8,

  // ---- durable actors ---------------------------------------------------------------------------
  /// Groups can be the shards of an app or of the key-value store.
  shards = 2,
  /// Work waits in an inbox per actor, which has its own limits, and not in one queue per shard.
  inboxes = 3,
  /// Shards accept the operations from `control` on, asynchronous calls and new kinds of messages.
  extended_commands = 3,
  /// A schema can have the field types that older replicas would misread, such as floats.
  extended_types = 3,
  /// The options of an actor type apply, such as indexes and expiry, and lists can be filtered.
  type_options = 3,
  /// Idempotency keys are stored by period, so that they expire together.
  key_periods = 3,
  /// A table stores its row count and row type, and can be cleared at once.
  table_records = 3,
  /// Handlers can delay messages, set deadlines and repeat timers; long durations are clamped.
  schedules = 3,
  /// An effect can end by cancellation or rejection, and not only by success or failure.
  effect_outcomes = 3,
  /// A trace that is not sampled is passed on to the work that a handler starts.
  unsampled_traces = 3,
  /// Actors whose keys share the part before a separator are in the same shard.
  shard_separators = 4,
  /// An effect can be claimed in the log before its only attempt.
  at_most_once = 4,
  /// An actor's `migrate` runs even if it is private.
  private_migrations = 4,
  /// A cron schedule can use what only a crontab accepts, such as "@daily".
  plain_cron = 4,
  /// Stored replies carry the reason of an error, and a caller can look up an earlier call's reply.
  call_outcomes = 5,
  /// An actor type can retry a handler that has thrown an exception.
  retried_exceptions = 5,
  /// An operator can pause all actors of a type, and the steps of a run.
  operator_pauses = 5,
  /// Erasing an actor or key also removes its events and dead letters.
  erasure = 5,
  /// Erasing an actor also removes its delayed messages and deadlines.
  delayed_erasure = 6,
  /// An operator's pause survives a restore, and a stopped app can be paused.
  lasting_pauses = 6,
  /// The position of a call in a lane stays valid across a resharding.
  lasting_positions = 6,
  /// The reply to an operator's deletion says whether the actor existed.
  deletion_reports = 7,
  /// A new actor or run deletes the events of the previous one with its key.
  own_events = 8,
  /// Accepted work is never dropped: a message whose handler throws is retried, a failed send is a
  /// dead letter, and a shard with too many of those rejects calls.
  kept_work = 8,
  /// A start message is delivered at each new version, and not only once.
  repeated_starts = 8,
  /// The result of a turn has the time that its handlers saw, so that no later one sees less.
  turn_times = 8,
  /// An app can have a group for each tenant, in place of hashed shards.
  tenant_apps = 8,
  /// The key-value store keeps its events in pages, and their state in a row of its own.
  event_pages = 8,
  /// An operator's command for one actor or run can have an idempotency key.
  control_keys = 8,

  // ---- workers ----------------------------------------------------------------------------------
  /// A worker app keeps its earlier versions and who declared them, and an operator can go back.
  activations = 4,
  /// The actors of a worker app can have tables.
  worker_tables = 4,
  /// Each work item has a key that survives a restore, and a turn's digest covers all its keys.
  lasting_item_keys = 4,
  /// Values keep all that their JSON says, such as which fields of a struct were left out.
  exact_json = 4,
  /// Takes, queries and health reports carry details such as a worker's limits and a trace.
  worker_details = 4,
  /// After going back, data and work of later versions are kept or held, and never lost.
  lossless_going_back = 5,
  /// A version of a worker app can remove a type that has no actors.
  type_removal = 5,
  /// A worker can serve only some of its app's types.
  served_types = 5,
  /// A worker states what its SDK can replay, and gets no other runs.
  sdk_levels = 7,

  // ---- workflows --------------------------------------------------------------------------------
  /// Apps can run workflows.
  workflows = 3,
  /// A run's journal is stored in rows, and records when it nears its size limit.
  segmented_journals = 4,
  /// The shard's own engine runs the workflows of a worker app.
  live_runs = 4,
  /// An operator can terminate, retry and erase a run, and sees the failures that it has not read.
  run_operations = 4,
  /// A cancellation can stop a run's steps, and an effect's retries.
  stop_rule = 4,
  /// A changed retention also applies to the runs that have already finished.
  run_retention = 4,
  /// A replay escapes from code that catches its suspension, and checks recorded effects too.
  guarded_replay = 4,
  /// A run records why it failed or is stuck, so that a repair repeats only the steps at fault.
  step_repair = 5,
  /// Undoing stops the waiting effects, covers those that may have run, and can end a stuck run.
  safe_undo = 5,
  /// A run keeps track of its pending steps after it has restarted, finished or been deleted.
  outstanding_steps = 5,
  /// Signals and failures that a run has never read become dead letters.
  unread_reports = 5,
  /// One call can start a run and send it a signal.
  start_signals = 5,
  /// A step can await the result of another run, and a worker's step can query an actor.
  reading_steps = 5,
  /// A workflow can cancel a single step.
  step_cancellation = 5,
  /// A run can publish its progress.
  run_progress = 5,
  /// A run's result can have up to 1,000 KiB instead of 960.
  large_results = 5,
  /// A limit can be a rate.
  rates = 5,
  /// A limit grants a free permit at once, and its shard counts the requests that wait.
  permit_queues = 5,
  /// An attempt keeps its permit until its code has returned, even if its run is terminated.
  held_permits = 5,
  /// Workers may send the record members of docs/specification/worker-protocol.md#repairs, such as
  /// offers.
  extended_records = 5,
  /// A cancellation outlasts restarts and overtakes an end, and a finished run can be stopped.
  run_endings = 6,
  /// A retry gets its permit before the first attempts that wait for the same limit.
  retries_first = 6,
  /// A start can replace a run that has ended.
  key_reuse = 6,
  /// A run can own all that it has started, and its header says whether it was undone.
  strict_runs = 7,
  /// A run's end loses nothing: neither a signal that may start the next run, nor a step that a
  /// retry must repeat, nor a child's late failure.
  lossless_endings = 7,
  /// A message from a handler can start a run whose key is reused.
  sent_key_reuse = 7,
  /// A new run is undone only after a rejection or a cancellation, and once nothing runs in its
  /// tree. Health reports a restart that waits, and held children count as unfinished.
  workflow_rules = 8,
  /// A start says whether it has begun a run, and rejects another input also with a signal.
  start_results = 8,

  // ---- accounts ---------------------------------------------------------------------------------
  /// Services and end users can have tokens. A restore ends those of services.
  tokens = 4,
  /// A permission can be limited to certain handlers of an actor type.
  narrow_permissions = 4,
  /// A permission can allow the commands or queries of a kind's groups.
  group_permissions = 7,
  /// The accounts record their history and what an import wrote, so that neither a restore nor an
  /// import undoes a later change.
  account_history = 8,
  /// The cluster records that it is protected, and its peers prove the identity secret.
  recorded_protection = 8,
  /// The accounts record which sign-ins their users have ended.
  sign_outs = 8,

  // ---- Nacos ------------------------------------------------------------------------------------
  /// The group itself checks the conditions of a registration, so a node need not catch up first.
  conditional_registrations = 5,
  /// A lock's fencing token is a log index, so that no restore or rescue repeats it.
  index_fences = 8,
  /// One command compares a configuration's digest and removes it.
  conditional_removals = 8,
};

constexpr group_level level_of(feature wanted) {
  return static_cast<group_level>(wanted);
}

constexpr bool supports(group_level level, feature wanted) {
  return level >= level_of(wanted);
}

}  // namespace troupe::codec
