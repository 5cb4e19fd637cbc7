#include "durable/shard/handlers/turn_reads.hpp"

#include <algorithm>
#include <utility>

#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "durable/shard/handlers/live_runs.hpp"
#include "durable/shard/handlers/worker_tables.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/queues/timer_table.hpp"
#include "durable/shard/storage/item_keys.hpp"
#include "durable/shard/types/held_items.hpp"
#include "durable/workflow/schema_lookup.hpp"

namespace troupe::durable {
namespace {

/// Each item counts with the state, which its result may repeat.
constexpr std::size_t turn_bytes_max = std::size_t{1} << 20U;
constexpr std::size_t found_bytes_max = std::size_t{4} << 20U;

turn turn_without_items(const run_scope& scope, const actor_address& actor) {
  auto record = load_actor(scope.view, scope.shard, actor);
  const auto& status = scope.shard.status;
  const auto version = scope.running().version;
  const auto tables_stamp = tables_stamp_of(scope, actor.type, record);
  return {.basis = {.actor = actor,
                    .revision = record.revision,
                    .version = version,
                    .cursor = scope.shard.cursor},
          .state = std::move(record.state),
          .state_version = std::min(record.version, version),  // nothing migrates backwards
          .now_ms = status.now_ms,
          .position = status.position,
          .tables_stamp = tables_stamp};
}

turn_item item_for_worker(const state_view& view, work_item item) {
  auto key = std::move(item.effect_key);
  if (is_place_of_timer(item)) item = find_timer(view, item.actor, item.timer_name).value();
  static_assert(static_cast<int>(work_kind::timer) == static_cast<int>(item_kind::timer));
  return {item.kind == work_kind::call ? item_kind::call : static_cast<item_kind>(item.kind),
          std::move(item.name),
          std::move(item.payload),
          std::move(item.failure),
          std::move(item.sender),
          std::move(item.caller),
          std::move(item.kind == work_kind::timer ? item.timer_name : item.tag),
          std::move(key),
          item.time_ms,
          std::move(item.trace)};
}

/// A workflow's query waits in the inbox like any request, but a worker gets it like a client's.
bool requests_query(const run_scope& scope, const work_item& item) {
  if (item.kind != work_kind::request) return false;
  const auto* const handler = handler_in(scope.active, item.actor.type, item.name);
  return handler != nullptr && handler->is_query;
}

std::optional<turn> next_turn(const run_scope& scope, const wanted_turn& wanted,
                              std::size_t payload_bytes_max, std::vector<held_work>& held) {
  const auto own = find_backlog(scope.view, wanted.actor);
  if (!own || !may_have_turn(*own)) return std::nullopt;
  if (is_paused_with_type(scope.view, scope.shard.status, wanted.actor)) return std::nullopt;
  if (is_removed_type(scope.mode, scope.active, wanted.actor.type)) return std::nullopt;
  auto out = turn_without_items(scope, wanted.actor);
  if (own->turn != 0 && scope.mode.has_live_runs &&
      is_for_engine(scope, first_in_inbox(scope.view, *own))) {
    return std::nullopt;
  }
  auto next = scope.earlier != nullptr
                  ? find_next_item(scope.view, scope.mode, *scope.earlier, *own, out.state)
                  : next_item{};
  if (!next.held.empty()) held.push_back({wanted.actor, std::move(next.held)});
  if (!next.offset) return std::nullopt;
  const bool is_single = own->first < wanted.single_until || *next.offset > 0;
  const auto count = std::min<std::uint64_t>(own->inbox.count, is_single ? 1 : worker_items_max);
  for (std::size_t bytes = 0; out.items.size() < count && bytes < payload_bytes_max &&
                              bytes + out.items.size() * out.state.size() < turn_bytes_max;) {
    auto item = item_in_inbox(scope.view, *own, *next.offset + out.items.size());
    // The handler of an earlier item could make it obsolete, and it must then not run at all.
    if (!out.items.empty() && (may_become_obsolete(item) || is_for_engine(scope, item))) break;
    if (is_obsolete(scope.view, item)) return std::nullopt;
    if (scope.earlier != nullptr &&
        !lacked_for_item(scope.view, scope.mode, *scope.earlier, item).empty()) {
      break;
    }
    const bool is_query = requests_query(scope, item);
    if (is_query && !out.items.empty()) break;
    bytes += out.items.emplace_back(item_for_worker(scope.view, std::move(item))).payload.size();
    if (is_query) break;
  }
  out.basis.first = own->first;
  if (scope.mode.supports(codec::feature::turn_times)) out.basis.time_ms = out.now_ms;
  out.basis.items = static_cast<std::uint32_t>(out.items.size());
  std::string keys;
  for (const auto& item : out.items) keys += item.key;
  out.basis.digest = digest_of(
      out.state, out.tables_stamp,
      scope.mode.supports(codec::feature::lasting_item_keys) ? keys : out.items.back().key);
  return out;
}

raft::expected<found_turns, error> turn_of_query(const run_scope& scope, const actor_query& query) {
  auto problem = check_own_address(scope, scope.active, query.actor);
  if (problem.code != error_code::ok) return raft::unexpected(std::move(problem));
  auto target =
      check_request(scope.app, scope.running(), query.actor, query.name, query.message, true);
  if (!target) return raft::unexpected(std::move(target).error());
  const work_item asked{
      .actor = query.actor, .name = query.name, .payload = query.message, .caller = query.caller};
  if (is_for_engine(scope, asked)) {
    return found_turns{.reply = encode_reply(answer_for_run(scope, asked))};
  }
  found_turns out;
  auto& read = out.turns.emplace_back(turn_without_items(scope, query.actor));
  if (scope.earlier != nullptr) {
    const auto lacked = lacked_for_state(*scope.earlier, query.actor.type, read.state);
    if (!lacked.empty()) {
      return raft::unexpected(
          error{error_code::refused,
                "version " + std::to_string(read.basis.version) + " does not know " + lacked,
                {}});
    }
  }
  read.basis.items = 1;
  read.items.push_back({.kind = item_kind::query,
                        .name = query.name,
                        .payload = query.message,
                        .caller = query.caller,
                        .time_ms = read.now_ms,
                        .trace = query.trace});
  return out;
}

found_turns actors_with_work(const run_scope& scope, const std::string& from) {
  found_turns page;
  if (scope.shard.status.backlogs.inboxes.count == 0) return page;
  std::uint32_t rows = 0;
  scope.view.scan(row_key(row_kind::backlog), from, [&](auto key, auto value) {
    if (rows++ == page_items_max) {
      page.next = key;
      return false;
    }
    auto own = decode_row<backlog>(value);
    if (may_have_turn(own)) page.listed.push_back(std::move(own.actor));
    return true;
  });
  return page;
}

}  // namespace

std::uint64_t digest_of(std::string_view state, std::uint64_t tables_stamp, std::string_view keys) {
  return codec::checksum64(state, keys) ^ tables_stamp;
}

raft::expected<found_turns, error> read_turns(const run_scope& scope, const turn_search& search) {
  if (search.query) return turn_of_query(scope, *search.query);
  if (search.is_for_runs()) return read_run_turns(scope, search);
  if (search.list_from) return actors_with_work(scope, *search.list_from);
  found_turns out;
  const auto bytes_max = search.bytes_max == 0
                             ? found_bytes_max
                             : std::min<std::size_t>(search.bytes_max, found_bytes_max);
  for (std::size_t bytes = 0; out.searched < search.wanted.size() && bytes < bytes_max;) {
    auto read = next_turn(scope, search.wanted[out.searched++], bytes_max, out.held);
    if (read) bytes += out.turns.emplace_back(*std::move(read)).bytes();
  }
  return out;
}

}  // namespace troupe::durable
