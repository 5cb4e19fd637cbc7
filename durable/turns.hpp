// turns: what a shard gives to workers and takes back from them, and its bytes (turns.cpp).
// Independent of JSON, leases and how rows are stored.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "durable/protocol.hpp"
#include "durable/run_turns.hpp"
#include "durable/table_reads.hpp"

namespace troupe::durable {

inline constexpr std::uint32_t worker_items_max = 128;  ///< in one turn
inline constexpr std::size_t entry_results_max = 256;   ///< in one turn_done_command
inline constexpr std::size_t read_turns_max = 1024;     ///< in one turns_query
inline constexpr std::size_t result_actions_max = 65'536;
inline constexpr std::size_t tag_bytes_max = 256;
inline constexpr std::uint64_t retry_ms_max = 86'400'000;
/// The end of the year 9999, so that adding two times cannot overflow.
inline constexpr std::uint64_t action_ms_max = 253'402'300'799'999;

/// No inbox item has this number. The turn of a live run has it, and one item of the kind `run`.
/// Its `revision` counts its owner's appends, and its `digest` is the run's head.
inline constexpr std::uint64_t first_item_of_run = UINT64_MAX;

/// What a turn was computed from. Its results commit only if all of it still holds.
struct turn_basis {
  actor_address actor{};
  std::uint64_t first = 0;  ///< the number of its first inbox item
  std::uint32_t items = 0;
  std::uint64_t revision = 0;
  std::uint32_t version = 0;  ///< of the schema
  event_cursor cursor{};
  /// Of the state, the tables' stamp and the items' keys. After a rollback, the numbers above can
  /// recur with other contents, and a cursor shows that only if events were lost.
  std::uint64_t digest = 0;
  /// From level 8, turn::now_ms of an actor's turn. It is the leader's estimate, which no entry has
  /// yet, so the results raise the shard's time to it.
  std::uint64_t time_ms = 0;

  [[nodiscard]] bool is_of_run() const { return first == first_item_of_run; }
  /// Of a run that the worker already has.
  [[nodiscard]] bool is_for_owner() const { return is_of_run() && revision != 0; }
};

enum class item_kind : std::uint8_t { message, request, response, timer, call, query, run, check };

struct turn_item {
  item_kind kind = item_kind::message;
  std::string name{};  ///< of the handler; for a response, of the sender's
  std::string payload{};
  error failure{};  ///< a response's error
  actor_address sender{};
  std::string caller{};
  std::string label{};  ///< a timer's name, or the tag of a response or call
  std::string key{};    ///< the same for every run of this item
  std::uint64_t time_ms = 0;
  std::string trace{};
};

struct turn {
  turn_basis basis{};
  std::string state{};  ///< empty if the actor does not exist
  std::uint32_t state_version = 0;
  std::uint64_t now_ms = 0;
  std::uint64_t position = 0;  ///< shard_status::position
  std::vector<turn_item> items{};
  /// Identifies the contents of the actor's tables, in any history; 0 if it has never had a row.
  std::uint64_t tables_stamp = 0;

  // Set by the dispatcher that hands it out.
  std::uint64_t node = 0;
  std::uint64_t lease = 0;
  std::uint32_t attempt = 1;  ///< of the first item
  bool is_alone = false;

  /// It asks a worker whether a start or a signal is valid. From level 5.
  [[nodiscard]] bool is_check() const {
    return !items.empty() && items.front().kind == item_kind::check;
  }
  /// Its result goes to the node that has handed it out, and not to a shard.
  [[nodiscard]] bool is_query() const {
    return items.front().kind == item_kind::query || is_check();
  }
  [[nodiscard]] bool needs_capacity() const { return !basis.is_for_owner() && !is_check(); }
  [[nodiscard]] std::size_t bytes() const;
};

/// The values are in the log: never renumber them.
enum class action_kind : std::uint8_t {
  send = 0,
  request = 1,
  set_timer = 2,
  cancel_timer = 3,
  publish = 4,
  destroy = 5,
  put_row = 6,
  erase_row = 7,
  clear_table = 8,
};

/// Fields that its kind does not use are empty.
struct worker_action {
  action_kind kind = action_kind::send;
  actor_address to{};  ///< for a row, only its key
  std::string name{};  ///< of the handler or table
  std::string payload{};
  std::string label{};  ///< a timer's name, or a request's tag
  /// A send's delay, a request's timeout, or the time until a timer is due.
  std::uint64_t after_ms = 0;
  std::uint64_t at_ms = 0;
  std::uint64_t every_ms = 0;
  std::string cron{};
};

/// The values are in the log: never renumber them.
enum class result_kind : std::uint8_t {
  returned = 0,
  rejected = 1,
  failed = 2,
  retry = 3,
  lost = 4,  ///< like `failed`, and even a call becomes a dead letter
};

struct item_result {
  result_kind how = result_kind::returned;
  error failure{};  ///< from level 8, also of a retry after an exception
  std::string value{};
  std::string state{};  ///< empty if it is unchanged
  std::uint64_t retry_ms = 0;
  std::vector<worker_action> actions{};
  std::uint64_t span = 0;  ///< the ID of the handler's span, if the worker exports one

  [[nodiscard]] std::size_t bytes() const;
};

struct finished_turn {
  turn_basis basis{};
  std::uint64_t lease = 0;  ///< only passed on to the commit_summary
  std::vector<item_result> results{};
};

/// The contents of a turn_done_command.
struct finished_turns {
  std::vector<finished_turn> turns{};
};

struct wanted_turn {
  actor_address actor{};
  /// If its first item has a lower number, the turn has no other item.
  std::uint64_t single_until = 0;
};

struct wanted_run {
  actor_address run{};
  std::string absent{};  ///< the turn is for any worker if this one owns the run
};

struct wanted_journal {
  actor_address run{};
  std::string from{};  ///< journal_page::next; empty for the first page
};

/// The contents of a turns_query. It asks for one of six things.
struct turn_search {
  std::vector<wanted_turn> wanted{};
  std::optional<actor_query> query{};      ///< a turn for this query
  std::optional<std::string> list_from{};  ///< a page of the actors that have work; "" is the first
  std::uint32_t bytes_max = 0;             ///< 0, or where the wanted turns end
  std::vector<wanted_run> runs{};
  std::optional<run_queue> queue{};  ///< `list_from` is for the runs in it
  /// Also in a C++ app. The reply is a journal_page; see shard/handlers/journal_pages.hpp.
  std::optional<wanted_journal> journal{};
  std::vector<table_read> tables{};  ///< the reply is found_tables

  [[nodiscard]] bool is_for_runs() const { return queue || !runs.empty(); }
};

/// An actor with work that the active version cannot run; see shard/types/held_items.hpp.
struct held_work {
  actor_address actor{};
  std::string lacked{};
};

struct found_turns {
  std::vector<turn> turns{};  ///< in order, without the actors that have no work or are paused
  /// How many of the wanted actors were looked at. The others did not fit.
  std::uint32_t searched = 0;
  std::vector<actor_address> listed{};
  std::string next{};             ///< `list_from` for the next page; empty after the last
  std::vector<held_work> held{};  ///< of the wanted actors
  // Only with live runs.
  std::vector<run_facts> runs{};    ///< for each turn of a run
  run_queue next_queue = no_queue;  ///< the first with runs after the listed one
  std::string reply{};              ///< an encoded call_reply, if the engine has answered the query
};

turn_done_command command_of(const finished_turns& done);
turns_query query_of(const turn_search& search);

/// For finished_turns, turn_search, found_turns, found_tables, run_page and run_append. Decoding
/// accepts any bytes. Error: invalid_argument.
template <class Message>
std::string encode_turns(const Message& message);
template <class Message>
raft::expected<Message, error> decode_turns(std::string_view bytes);

}  // namespace troupe::durable
