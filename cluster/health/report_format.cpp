// The responses of `#health` and `#history`. A report is msgpack arrays and maps in the order of
// the field lists below. The tests in tests/cluster/health/ pin the bytes.
//
//   history = [now_ms [contact…] changes_since_ms [change…]]      by the node's steady clock
//   contact = [node from_ms to_ms]
//   change  = [group:bin term from to arrival [voter…] lost_ms found_ms]
#include "cluster/health/report_format.hpp"

#include <utility>

#include "cluster/placement/format/field_rules.hpp"
#include "codec/feature.hpp"

namespace troupe::groups {

/// Beyond any steady clock, and low enough for find_outage() to subtract times as signed numbers.
constexpr codec::as::at_most history_time_rule{std::uint64_t{1} << 53U};

void fields(auto& f, codec::is<node_contact> auto& m) {
  f("node", m.node);
  f("from_ms", m.from_ms, history_time_rule);
  f("to_ms", m.to_ms);
  f.require(m.to_ms <= history_time_rule.max || m.to_ms == contact_not_ended, "to_ms: is too late");
}

void fields(auto& f, codec::is<leader_change> auto& m) {
  f("group", m.group, codec::as::binary{});
  f("term", m.term);
  f("from", m.from);
  f("to", m.to);
  f.require(!m.to.is_none(), "to: is 0");
  f("arrival", m.arrival, codec::as::at_most{std::to_underlying(leader_arrival::returned)});
  f("voters", m.voters, placement::node_list_rule);
  f("lost_ms", m.lost_ms, history_time_rule);
  f("found_ms", m.found_ms, history_time_rule);
}

void fields(auto& f, codec::is<history_report> auto& m) {
  f("now_ms", m.now_ms, history_time_rule);
  f("contacts", m.contacts, codec::as::list{contacts_max, "contact", codec::as::tuple{3}});
  f("changes_since_ms", m.changes_since_ms, history_time_rule);
  f("changes", m.changes, codec::as::list{leader_changes_max, "change", codec::as::tuple{8}});
}

}  // namespace troupe::groups

namespace troupe::health {

namespace as = codec::as;

template <class ValueRule = as::plain>
constexpr placement::map_rule<as::plain, ValueRule> map_of(ValueRule rule = {}) {
  return {SIZE_MAX, {}, rule};
}

template <class Rule = as::plain>
constexpr as::list<Rule> list_of(Rule rule = {}) {
  return {SIZE_MAX, "element", rule};
}

void fields(auto& f, codec::is<replica_problem> auto& m) {
  f("kind", m.kind);
  f("message", m.message, as::binary{});
  f("index", m.index);
  f("term", m.term);
}

void fields(auto& f, codec::is<member_progress> auto& m) {
  f("responds", m.responds);
  f("match", m.match);
}

void fields(auto& f, codec::is<replica_report> auto& m) {
  f("app", m.app);
  f("is_available", m.is_available);
  f("is_electing", m.is_electing);
  f("leader", m.leader);
  f("term", m.term);
  f("commit", m.commit);
  f("applied", m.applied);
  f("last", m.last);
  f("peers", m.peers, placement::configuration_rule{});
  f("progress", m.progress, map_of(as::tuple{2}));
  f("highest_version", m.highest_version);
  f("pinned_version", m.pinned_version);
  f("problems", m.problems, list_of(as::tuple{4}));
}

void fields(auto& f, codec::is<channel_report> auto& m) {
  f("is_frozen", m.is_frozen);
  f("has_recent_gap", m.has_recent_gap);
  f("closing_ms", m.closing_ms);
  f("stalled_ms", m.stalled_ms);
  f("receiver", m.receiver);
  f("why", m.why, as::binary{});
  f("queued", m.queued);
}

void fields(auto& f, codec::is<quota_report> auto& m) {
  f("size", m.size);
  f("size_max", m.size_max);
  f("is_size_exact", m.is_size_exact);
  f("write_rate", m.write_rate);
  f("write_rate_max", m.write_rate_max);
}

void fields(auto& f, codec::is<rejection_report> auto& m) {
  f("peer", m.peer);
  f("address", m.address, as::binary{});
  f("is_by_peer", m.is_by_peer);
  f("reason", m.reason);
  f("message", m.message, as::binary{});
}

void fields(auto& f, codec::is<pause_report> auto& m) {
  f("count", m.count);
  f("since_ms", m.since_ms);
  f("actor", m.actor, as::binary{});
}

void fields(auto& f, codec::is<shard_report> auto& m) {
  f("is_leading", m.is_leading);
  f("position", m.position);
  f("is_stopped", m.is_stopped);
  f("is_restore_unfinished", m.is_restore_unfinished);
  f("cluster_time_ms", m.cluster_time_ms);
  f("time_ms", m.time_ms);
  f("oldest_message_ms", m.oldest_message_ms);
  f("next_tick_ms", m.next_tick_ms);
  f("oldest_outgoing_ms", m.oldest_outgoing_ms);
  f("oldest_effect_ms", m.oldest_effect_ms);
  f("oldest_effect_attempts", m.oldest_effect_attempts);
  f("oldest_effect_error", m.oldest_effect_error, as::binary{});
  f("dead_letters", m.dead_letters);
  f("dead_letters_dropped", m.dead_letters_dropped);
  f("undeclared_results", m.undeclared_results);
  f("last_gap_ms", m.last_gap_ms);
  f("last_gap_from", m.last_gap_from);
  f("pauses", m.pauses, map_of(as::tuple{3}));
  f("stuck_runs", m.stuck_runs);
  f("oldest_run_version", m.oldest_run_version);
  f("version", m.version);
  f("workers", m.workers);
  f("waiting_actors", m.waiting_actors);
  f("waiting_ms", m.waiting_ms);
  f("retried_ms", m.retried_ms);
  f("retried_actor", m.retried_actor, as::binary{});
}

void fields(auto& f, codec::is<overdue_report> auto& m) {
  f("effect", m.effect);
  f("node", m.node);
  f("count", m.count);
  f("longest_ms", m.longest_ms);
}

void fields(auto& f, codec::is<app_report> auto& m) {
  f("problem", m.problem, as::binary{});
  f("has_schema_conflict", m.has_schema_conflict);
  f("do_clocks_disagree", m.do_clocks_disagree);
  f("overdue", m.overdue, list_of(as::tuple{4}));
  f("shards", m.shards, map_of(as::tuple{26}));
  f("oldest_version", m.oldest_version);
}

void fields(auto& f, codec::is<unserved_type> auto& m) {
  f("unserved_ms", m.unserved_ms);
  f("waiting", m.waiting);
}

void fields(auto& f, codec::is<workers_report> auto& m) {
  f("version", m.version);
  f("unserved_ms", m.unserved_ms);
  f("held_actors", m.held_actors);
  f("held_actor", m.held_actor, as::binary{});
  f("held_for", m.held_for, as::binary{});
  f("hung", m.hung, map_of(as::binary{}));
  f("retried_ms", m.retried_ms);
  f("retried_run", m.retried_run, as::binary{});
  f("retry_error", m.retry_error, as::binary{});
  f("missing_version", m.missing_version);
}

void fields(auto& f, codec::is<machine_report> auto& m) {
  f("time_ms", m.time_ms);
  f("disk_bytes", m.disk_bytes);
  f("disk_free_bytes", m.disk_free_bytes);
  f("is_disk_full", m.is_disk_full);
  f("syncs", m.syncs);
  f("sync_total_ms", m.sync_total_ms);
  f("open_files", m.open_files);
  f("open_files_max", m.open_files_max);
  f("connections", m.connections);
  f("connections_max", m.connections_max);
  f("certificate_expiry_ms", m.certificate_expiry_ms);
}

void fields(auto& f, codec::is<node_report> auto& m) {
  f("id", m.id);
  f("version", m.version);
  f("commit", m.commit);
  f("addresses", m.addresses, map_of(as::binary{}));
  f("links", m.links, map_of());
  f("not_ready", m.not_ready, list_of(as::binary{}));
  f("replicas", m.replicas, map_of(as::tuple{13}));
  f("unregistered", m.unregistered, map_of(as::tuple{13}));
  f("has_directory_leader", m.has_directory_leader);
  f("unaccounted", m.unaccounted, list_of());
  f("rejections", m.rejections, list_of(as::tuple{5}));
  f("level", m.level);
  f("settings", m.settings, map_of());
  f("fingerprints", m.fingerprints, map_of());
  f("apps", m.apps, map_of(as::tuple{6}));
  f("machine", m.machine, as::tuple{11});
  // These follow the array of 16. A node without a group, such as one that waits to be added,
  // reports level 0 and leaves them out.
  const codec::group_level level{m.level};
  if (codec::supports(level, codec::feature::worker_details)) {
    f("workers", m.workers, map_of(as::tuple{10}));
  }
  if (!codec::supports(level, codec::feature::served_types)) return;
  for (auto& [app, workers] : m.workers) {
    f("unserved_types", workers.unserved_types, map_of(as::tuple{2}));
  }
  if (!codec::supports(level, codec::feature::kept_work)) return;
  for (auto& [name, app] : m.apps) {
    for (auto& [group, shard] : app.shards) f("are_dead_letters_full", shard.are_dead_letters_full);
  }
  if (!codec::supports(level, codec::feature::growth_stops)) return;
  f("stopped_growth", m.stopped_growth, map_of());
  if (!codec::supports(level, codec::feature::channels)) return;
  f("channels", m.channels, map_of(as::tuple{7}));
  if (!codec::supports(level, codec::feature::quotas)) return;
  f("quotas", m.quotas, map_of(as::tuple{5}));
}

std::string encode_report(const node_report& report) {
  codec::field_writer w;
  as::tuple{16}.write(w, report);
  return std::move(w).take();
}

raft::expected<node_report, codec::decode_error> decode_report(std::string_view bytes) {
  codec::field_reader r(bytes);
  node_report report;
  as::tuple{16}.read(r, "report", report);
  return r.finish(std::move(report));
}

std::string encode_history(const groups::history_report& history) {
  codec::field_writer w;
  as::tuple{4}.write(w, history);
  return std::move(w).take();
}

raft::expected<groups::history_report, codec::decode_error> decode_history(std::string_view bytes) {
  codec::field_reader r(bytes);
  groups::history_report history;
  as::tuple{4}.read(r, "history", history);
  if (!r.ok()) return raft::unexpected(r.error());
  return history;
}

}  // namespace troupe::health
