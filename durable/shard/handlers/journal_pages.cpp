#include "durable/shard/handlers/journal_pages.hpp"

#include <algorithm>
#include <utility>

#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "durable/api/define_actor.hpp"
#include "durable/protocol_fields.hpp"
#include "durable/shard/handlers/handler_run.hpp"
#include "durable/shard/types/stored_run.hpp"
#include "durable/trace_link.hpp"
#include "durable/workflow/journal_rows.hpp"
#include "durable/workflow/live_run.hpp"

namespace troupe::durable {

struct journal_cursor {
  record_place end{};  ///< of the journal, when the first page was read
  record_place at{};
  std::uint32_t records = 0;  ///< before `at`
  std::string spilled_key{};  ///< of the next row in spilled_table
  std::uint64_t check = 0;    ///< of the fields above and the journal up to `end`
};

// The field lists are found by argument-dependent lookup, so they cannot have internal linkage.

void fields(auto& f, codec::is<journal_cursor> auto& m) {
  f("last segment", m.end.segment);
  f("last offset", m.end.offset);
  f("segment", m.at.segment);
  f("offset", m.at.offset);
  f("records", m.records);
  f("spilled key", m.spilled_key, codec::as::binary{key_bytes_max});
  f("check", m.check);
}

void fields(auto& f, codec::is<journal_row> auto& m) {
  f("table", m.table);
  f("key", m.key, codec::as::binary{});
  f("value", m.value, codec::as::binary{});
}

void fields(auto& f, codec::is<journal_page> auto& m) {
  f("state", m.state, codec::as::binary{});
  f("state_version", m.state_version);
  f("seed", m.seed);
  f("earlier_version", m.earlier_version);
  f("records", m.records, codec::as::binary{});
  f("rows", m.rows, codec::as::list{page_items_max, "row", codec::as::tuple{3}});
  f("damage", m.damage);
  f("next", m.next, codec::as::binary{});
}

namespace {

// A page ends with the record or row that reaches one of these.
constexpr std::size_t journal_page_bytes_max = std::size_t{1} << 20U;
constexpr std::size_t journal_page_records_max = 16'384;

error journal_replaced() {
  return {error_code::refused,
          "from: the run's journal has been replaced since the first page; read it again",
          {},
          error_reason::conflict};
}

class journal_pager {
 public:
  /// `field` is the run's journal field. A C++ journal is not loaded, because its rows are copied.
  journal_pager(handler_run& backend, std::string_view field, bool is_live)
      : backend_(backend), journal_(field, is_live ? &backend : nullptr), is_live_(is_live) {}

  void start(const actor_address& run, run_state& state, journal_page& page) {
    cursor_.end.segment = journal_.last_segment();
    if (!is_live_) return;
    cursor_.end.offset = static_cast<std::uint32_t>(journal_.segment(cursor_.end.segment).size());
    const auto& header = journal_.header();
    page.seed = hex_of_number(header.seed_high) + hex_of_number(header.seed_low);
    page.earlier_version = live_run(run, state, backend_, journal_).earlier_version();
  }

  /// Returns whether the run still has the journal of the earlier pages.
  bool resume(journal_cursor from) {
    cursor_ = std::move(from);
    return cursor_.end.segment <= journal_.last_segment() && cursor_.check == check();
  }

  void read(journal_page& page) {
    if (is_live_ ? read_records(page) : read_rows(page)) return;
    cursor_.check = check();
    page.next = encode_fields(cursor_);
  }

 private:
  [[nodiscard]] std::string segment(std::uint32_t index) const {
    return backend_.get_row(journal_table, journal_row_key(segment_row, index)).value_or("");
  }

  /// A restart changes the seed. A restore may replace records, and then also the last ones.
  [[nodiscard]] std::uint64_t check() {
    auto position = cursor_;
    position.check = journal_.header().seed_low;
    auto text = encode_fields(position);
    const auto& end = cursor_.end;
    if (end.segment > 0) text += segment(end.segment - 1);
    if (is_live_) text += journal_.segment(end.segment).substr(0, end.offset);
    // A spilled result can be overwritten, so such a run must not change at all.
    backend_.scan_rows(spilled_table, {}, [&](auto /*key*/, auto /*value*/) {
      text += backend_.state();
      return false;
    });
    return codec::checksum64(text);
  }

  // These two return whether they have reached the end.

  bool read_records(journal_page& page) {
    std::size_t count = 0;
    for (auto& at = cursor_.at; at.segment <= cursor_.end.segment; at = {at.segment + 1, 0}) {
      auto records = journal_.segment(at.segment);
      if (at.segment == cursor_.end.segment) {
        records = records.substr(0, cursor_.end.offset);
      } else if (records.empty()) {
        fail_as_damaged("segment: is missing");
      }
      codec::field_reader in(records.substr(std::min<std::size_t>(at.offset, records.size())));
      while (in.bytes_left() > 0) {
        if (count == journal_page_records_max || page.records.size() >= journal_page_bytes_max) {
          return false;
        }
        auto record = read_record(in);
        if (!in.ok()) fail_as_damaged(in.error().what);
        at.offset = static_cast<std::uint32_t>(records.size() - in.bytes_left());
        if (cursor_.records == 0 && backend_.supports(codec::feature::extended_records)) {
          record.flags |= record_flag::level_5;
          if (backend_.supports(codec::feature::run_endings)) record.flags |= record_flag::level_6;
          if (backend_.supports(codec::feature::strict_runs)) record.flags |= record_flag::level_7;
          if (journal_.header().has(run_mark::strict)) record.flags |= record_flag::strict;
        }
        ++cursor_.records;
        if (record.kind == record_kind::end) continue;
        add_to_page(page.records, cursor_.records, record);
        ++count;
      }
    }
    return true;
  }

  bool read_rows(journal_page& page) {
    auto bytes = page.state.size();
    const auto is_full = [&] {
      return bytes >= journal_page_bytes_max || page.rows.size() == page_items_max;
    };
    const auto add = [&](std::string_view table, std::string_view key, std::string value) {
      bytes += value.size();
      page.rows.push_back({std::string(table), std::string(key), std::move(value)});
    };
    for (auto& index = cursor_.at.segment; index < cursor_.end.segment; ++index) {
      if (is_full()) return false;
      add(journal_table, journal_row_key(segment_row, index), segment(index));
    }
    bool has_more = false;
    const auto from = cursor_.spilled_key;
    backend_.scan_rows(spilled_table, from, [&](std::string_view key, std::string_view value) {
      cursor_.spilled_key = key;
      has_more = is_full();
      if (!has_more) add(spilled_table, key, std::string(value));
      return !has_more;
    });
    return !has_more;
  }

  handler_run& backend_;
  journal journal_;
  const bool is_live_;
  journal_cursor cursor_;
};

}  // namespace

raft::expected<journal_page, error> read_journal_page(const run_scope& scope,
                                                      const wanted_journal& wanted) {
  auto problem = check_own_address(scope, scope.active, wanted.run);
  if (problem.code != error_code::ok) return raft::unexpected(std::move(problem));
  const auto invalid = [](std::string why) {
    return raft::unexpected(error{error_code::invalid_argument, std::move(why), {}});
  };
  if (!scope.active.actors.at(wanted.run.type).is_workflow) {
    return invalid("type: " + wanted.run.type + " is not a workflow");
  }
  const bool is_first = wanted.from.empty();
  auto from = is_first ? journal_cursor{} : decode_fields<journal_cursor>(wanted.from);
  if (!from) return invalid("from: is not the `next` of a page");

  const std::string no_caller;
  handler_run backend(scope, wanted.run, no_caller, 0);
  const auto& stored = backend.state();
  journal_page page;
  if (is_first) {
    page.state = stored;
    page.state_version =
        std::min(load_actor(scope.view, scope.shard, wanted.run).version, scope.running().version);
  }
  const auto found = read_stored_run(stored);
  // The engine of an SDK keeps everything in the state.
  if (found.phase.empty() || (scope.mode.has_workers && !found.is_live)) {
    if (is_first) return page;
    return raft::unexpected(journal_replaced());
  }
  try {
    run_state state = found.is_live ? decode_or_fail<live_state>("the run", stored)
                                    : decode_or_fail<run_state>("the run", stored);
    journal_pager pager(backend, state.journal.view(), found.is_live);
    if (is_first) {
      pager.start(wanted.run, state, page);
    } else if (!pager.resume(*std::move(from))) {
      return raft::unexpected(journal_replaced());
    }
    pager.read(page);
  } catch (const handler_failure& e) {
    page.records.clear();
    page.damage = e.what();
  }
  return page;
}

std::string encode_journal_page(const journal_page& page) {
  return encode_fields(page);
}

raft::expected<journal_page, error> decode_journal_page(std::string_view bytes) {
  return decode_fields<journal_page>(bytes);
}

}  // namespace troupe::durable
