// The bytes of turns, in the notation of protocol_fields.hpp. turn_fields.hpp has the other lists.
//
//   finished_turns = [[basis lease [[result]…] (time_ms)]…]
//   basis          = actor first items revision version cursor digest
//   result         = how error value state retry_ms [[action]…] (span)
//   action         = kind actor name payload label after_ms at_ms every_ms cron
//   run_append     = worker position:bin has_more releases keeps_version records:bin
//
//   turn_search    = [[actor single_until]…] [query]? list_from?
//                    (bytes_max ([[run:actor absent]…] queue? ([run:actor from:bin]? ([[read]…]))))
//   read           = actor stamp? table kind [key…] from before limit
//   found_tables   = [[error count [[key value]…] has_more]…]
//
// An action for a row has the table as its `name`, and the row's key as its actor's key. An integer
// key is a big-endian u64 with its highest bit flipped, so that byte order is numeric order.
#include "durable/turns.hpp"

#include "durable/turn_fields.hpp"

namespace troupe::durable {

struct numbers_of_result {
  auto operator()(auto& m) const { return std::array{&m.span}; }
};

struct numbers_of_finished_turn {
  auto operator()(auto& m) const { return std::array{&m.basis.time_ms}; }
};

// The field lists are found by argument-dependent lookup, so they cannot have internal linkage.

void fields(auto& f, codec::is<finished_turn> auto& m) {
  f("basis", m.basis);
  f("lease", m.lease);
  constexpr as_extended_tuple<numbers_of_result> as_result{7, "span"};
  f("results", m.results, codec::as::list{worker_items_max, "result", as_result});
}

void fields(auto& f, codec::is<finished_turns> auto& m) {
  constexpr as_extended_tuple<numbers_of_finished_turn> as_finished{12, "time_ms"};
  f("turns", m.turns, codec::as::list{entry_results_max, "turn", as_finished});
  std::size_t results = 0;
  for (const auto& one : m.turns) {
    results += one.results.size();
    f.require(one.basis.time_ms <= action_ms_max, "time_ms: is beyond the year 9999");
  }
  f.require(results <= entry_results_max, "turns: have too many results");
}

void fields(auto& f, codec::is<wanted_turn> auto& m) {
  f("actor", m.actor);
  f("single_until", m.single_until);
}

void fields(auto& f, codec::is<wanted_run> auto& m) {
  f("run", m.run);
  f("absent", m.absent);
}

void fields(auto& f, codec::is<wanted_journal> auto& m) {
  f("run", m.run);
  f("from", m.from, codec::as::binary{});
}

void fields(auto& f, codec::is<table_read> auto& m) {
  constexpr codec::as::binary as_key{};
  f("actor", m.actor);
  f("stamp", m.stamp, codec::as::optional{codec::as::at_most{UINT64_MAX}});
  f("table", m.table);
  f("kind", m.kind, codec::as::at_most{static_cast<std::uint64_t>(table_read_kind::changes)});
  f("keys", m.keys, codec::as::list{table_page_rows_max, "key", as_key});
  f("from", m.from, as_key);
  f("before", m.before, as_key);
  f("limit", m.limit, codec::as::at_most{table_page_rows_max});
  f.require(m.kind != table_read_kind::get || m.keys.size() == 1, "keys: a get has one");
  f.require(m.kind != table_read_kind::changes ||
                (m.keys.size() == 1 && m.stamp && m.from.size() == sizeof(std::uint64_t)),
            "kind: changes need one key and two stamps");
}

void fields(auto& f, codec::is<found_row> auto& m) {
  f("key", m.key, codec::as::binary{});
  f("value", m.value, codec::as::binary{});
}

void fields(auto& f, codec::is<found_rows> auto& m) {
  f("failure", m.failure, as_error{});
  f("count", m.count);
  f("rows", m.rows, codec::as::list{table_page_rows_max, "row", codec::as::tuple{2}});
  f("has_more", m.has_more);
}

void fields(auto& f, codec::is<found_tables> auto& m) {
  f("reads", m.reads, codec::as::list{table_reads_max, "read", codec::as::tuple{5}});
}

/// The rule for a query that does not end its record.
struct as_inner_query {
  static constexpr std::size_t elements = 5;

  static void write(codec::field_writer& w, const actor_query& query) {
    w.array(elements + (query.trace.empty() ? 0 : 1));
    fields_before_trace(w, query);
    as_final_trace::write(w, query.trace);
  }
  static void read(codec::field_reader& r, std::string_view field, actor_query& query) {
    const auto count = r.array(field, elements + 1);
    fields_before_trace(r, query);
    if (count > elements) as_final_trace::read(r, "trace", query.trace);
    r.require(count == elements + (query.trace.empty() ? 0 : 1), "query: has too few elements");
  }
};

void fields(auto& f, codec::is<turn_search> auto& m) {
  f("wanted", m.wanted, codec::as::list{read_turns_max, "actor", codec::as::tuple{3}});
  f("query", m.query, codec::as::optional{as_inner_query{}});
  f("list_from", m.list_from, codec::as::optional{codec::as::binary{}});
  const bool has_last_parts = m.journal || !m.tables.empty();
  if (!final_part(f, m.bytes_max != 0 || m.is_for_runs() || has_last_parts)) return;
  f("bytes_max", m.bytes_max);
  if (!final_part(f, m.is_for_runs() || has_last_parts)) {
    return f.require(m.bytes_max != 0, "bytes_max: must be left out if it is 0");
  }
  f("runs", m.runs, codec::as::list{read_turns_max, "run", codec::as::tuple{3}});
  f("queue", m.queue, codec::as::optional{codec::as::at_most{UINT64_MAX - 1}});
  if (!final_part(f, has_last_parts)) {
    return f.require(m.is_for_runs(), "runs: must be left out if there are none");
  }
  f("journal", m.journal, codec::as::optional{codec::as::tuple{3}});
  if (!final_part(f, !m.tables.empty())) {
    return f.require(m.journal.has_value(), "journal: must be left out if there is none");
  }
  f("tables", m.tables, codec::as::list{table_reads_max, "read", codec::as::tuple{9}});
  f.require(!m.tables.empty(), "tables: must be left out if it is empty");
}

void fields(auto& f, codec::is<held_work> auto& m) {
  f("actor", m.actor);
  f("lacked", m.lacked);
}

void fields(auto& f, codec::is<run_facts> auto& m) {
  f("queue", m.queue);
  f("owner", m.owner);
  f("has_records", m.has_records);
  f("has_attempts", m.has_attempts);
  f("timeout_ms", m.timeout_ms);
}

void fields(auto& f, codec::is<run_page> auto& m) {
  f("owner", m.owner);
  f("position", m.position, codec::as::binary{});
  f("has_more", m.has_more);
  f("seed", m.seed);
  f("version", m.version);
  f("earlier_version", m.earlier_version);
  f("timeout_ms", m.timeout_ms);
  f("records", m.records, codec::as::binary{});
  f("trace", m.trace, codec::as::binary{});
}

void fields(auto& f, codec::is<run_append> auto& m) {
  f("worker", m.worker, codec::as::text{256});
  f("position", m.position, codec::as::binary{});
  f("has_more", m.has_more);
  f("releases", m.releases);
  f("keeps_version", m.keeps_version);
  f("records", m.records, codec::as::binary{});
}

void fields(auto& f, codec::is<found_turns> auto& m) {
  f("turns", m.turns, as_turn_list);
  f("searched", m.searched);
  f("listed", m.listed, codec::as::list{page_items_max, "actor", codec::as::tuple{2}});
  f("next", m.next, codec::as::binary{});
  const auto has_runs = [&m] { return !m.runs.empty() || m.next_queue != 0 || !m.reply.empty(); };
  if (!final_part(f, !m.held.empty() || has_runs())) return;
  f("held", m.held, codec::as::list{read_turns_max, "actor", codec::as::tuple{3}});
  if (!final_part(f, has_runs())) {
    return f.require(!m.held.empty(), "held: must be left out if it is empty");
  }
  f("runs", m.runs, codec::as::list{read_turns_max, "run", codec::as::tuple{5}});
  f("next_queue", m.next_queue);
  f("reply", m.reply, codec::as::binary{});
  f.require(has_runs(), "runs: must be left out if it and the rest are empty");
}

/// More than the fields around the strings of a turn, item, result or action take.
constexpr std::size_t part_overhead_bytes = 64;

std::size_t turn::bytes() const {
  auto total = part_overhead_bytes + basis.actor.key.size() + state.size();
  for (const auto& item : items) {
    total += 3 * part_overhead_bytes + item.payload.size() + item.failure.message.size() +
             item.sender.key.size() + item.caller.size() + item.label.size();
  }
  return total;
}

std::size_t item_result::bytes() const {
  auto total = part_overhead_bytes + failure.message.size() + value.size() + state.size();
  for (const auto& action : actions) {
    total += part_overhead_bytes + action.to.type.size() + action.to.key.size() +
             action.name.size() + action.payload.size() + action.label.size() + action.cron.size();
  }
  return total;
}

turn_done_command command_of(const finished_turns& done) {
  return {encode_fields(done)};
}

turns_query query_of(const turn_search& search) {
  return {encode_fields(search)};
}

template <class Message>
std::string encode_turns(const Message& message) {
  return encode_fields(message);
}

template <class Message>
raft::expected<Message, error> decode_turns(std::string_view bytes) {
  return decode_fields<Message>(bytes);
}

template std::string encode_turns(const found_turns&);
template std::string encode_turns(const found_tables&);
template std::string encode_turns(const run_page&);
template std::string encode_turns(const run_append&);
template raft::expected<run_page, error> decode_turns(std::string_view);
template raft::expected<run_append, error> decode_turns(std::string_view);
template raft::expected<finished_turns, error> decode_turns(std::string_view);
template raft::expected<turn_search, error> decode_turns(std::string_view);
template raft::expected<found_turns, error> decode_turns(std::string_view);
template raft::expected<found_tables, error> decode_turns(std::string_view);

}  // namespace troupe::durable
