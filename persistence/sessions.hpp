// sessions: which commands of which client a group has applied, and what it answered (Thesis §6.3).
// Kept in the group's own records, so that every replica decides alike and snapshots hold it. Time
// is that of the log (log_time.hpp). Knows nothing of how commands are applied.
//
// Rules, in this order: an unknown session is refused; a sequence with a stored answer gets that
// answer again; one below `acked`, or below what was acknowledged before, is refused; one that asks
// for order is rejected for now if its predecessor is neither stored nor acknowledged; everything
// else is applied, once, and its answer stored until the client acknowledges it.
//
// A session may have an owner, the caller that opened it. It is unknown to every other caller, also
// if one of the two has the empty name.
//
// A session has one of two forms, from its registration to its end. It either lists the sequences
// of its answers, each of which is a new row, or keeps them in a ring of rows, its slots. Those are
// overwritten in memory, so few of them reach the disk. A session with slots is always in order,
// which makes its stored sequences consecutive. While its answers take too many bytes, a command
// must acknowledge some of them, or is rejected for now like one that is out of order.
//
// One object serves a whole batch. It reads the shared table and each session's record once, and
// flush() writes them once. The stored bytes do not depend on where a batch ends.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "codec/session_codec.hpp"
#include "persistence/log_time.hpp"
#include "raft/types.hpp"
#include "troupe/processor.hpp"

namespace troupe::persistence {

/// What a command of a session came to.
struct session_answer {
  enum class outcome : std::uint8_t {
    applied = 0,   ///< `text` is what the processor answered
    refused = 1,   ///< by the processor; `text` says why
    expired = 2,   ///< the session is not known, or no longer
    too_late = 3,  ///< the client had acknowledged this sequence, its answer is forgotten
    limited = 4,   ///< a limit is reached, nothing was applied: may be sent again later
    not_kept = 5,  ///< applied before; its answer was too long to be kept
  };
  outcome how = outcome::applied;
  std::string text;
  raft::log_index index;  ///< of the entry that was applied
  raft::term term;
  error_code code = error_code::refused;  ///< these two are the processor's, if it has refused
  error_reason reason = error_reason::unspecified;
};

/// Replicas must agree on them: not to be changed in a running cluster.
struct session_limits {
  std::uint64_t sessions_max = 16'384;      ///< more are refused
  std::uint64_t unacknowledged_max = 64;    ///< of a session without slots; more are refused
  std::uint64_t answer_bytes_max = 65'536;  ///< a longer answer is not kept
  std::uint64_t ttl_ms_min = 10'000;        ///< what is asked for is brought into these bounds
  std::uint64_t ttl_ms_max = 86'400'000;
  std::uint64_t slot_bytes_max = codec::session_slot_bytes_max;
  /// So that one owner cannot lock the others out, this many more sessions may be opened by those
  /// that have fewer than `owner_share`.
  std::uint64_t sessions_reserve = 4'096;
  std::uint64_t owner_share = 256;
};

struct apply_command {};
using session_decision = std::variant<apply_command, session_answer>;

class sessions {
 public:
  /// `records` are the group's own ones, as the batch has them; must outlive this object.
  explicit sessions(state_batch& records, session_limits limits = {},
                    time_rule rule = time_rule::greatest_stamp)
      : records_(records), limits_(limits), rule_(rule) {}

  /// Handles a registration: opens a session whose id is `index`, and returns that as the index.
  /// Without an `owner`, any caller may use it.
  session_answer open(const codec::session_header& h, raft::log_index index, raft::term term,
                      std::optional<std::string_view> owner = std::nullopt);
  /// Whether the command is to be applied, which stands in an entry of `term`; brings the session's
  /// time and acknowledgements up to date. Forgets sessions that were not used for their time to
  /// live, a few at each call.
  session_decision begin(const codec::session_header& h, raft::term term,
                         std::string_view caller = {});
  /// It was applied, or refused by the processor, with this answer. Always follows a begin() that
  /// says so, on the same object.
  void remember(const codec::session_header& h, session_answer answer);
  /// Call it before the batch is committed. A rollback of the batch may undo only what was written
  /// between begin() and remember().
  void flush();

 private:
  /// What all sessions share.
  struct table {
    log_time clock;
    std::uint64_t count = 0;
    std::uint64_t due_ms = UINT64_MAX;  ///< no session expires before
    friend bool operator==(const table&, const table&) = default;
  };
  struct record {
    std::uint64_t ttl_ms = 0;
    std::uint64_t used_ms = 0;             ///< on the log's clock
    std::uint64_t due_ms = 0;              ///< where it stands in the order of expiry
    std::uint64_t acked = 0;               ///< all below are forgotten
    std::vector<std::uint64_t> sequences;  ///< without slots: whose answers are stored
    std::uint64_t slots = 0;               ///< 0, or a power of two
    std::uint64_t filled = 0;              ///< so many sequences from `acked` on have their slot
    std::uint64_t long_bytes = 0;          ///< of the long answers among those
    std::optional<std::string> owner{};

    [[nodiscard]] std::uint64_t expires_ms() const;
    [[nodiscard]] bool has_answer(std::uint64_t sequence) const;
    /// The number in the key of that sequence's answer.
    [[nodiscard]] std::uint64_t row_of(std::uint64_t sequence) const;
  };
  [[nodiscard]] table read_table();
  void put(const table& t);
  void store(const table& t);
  /// Null for an unknown session. flush() stores the record with the caller's changes.
  [[nodiscard]] record* find(std::uint64_t client);
  void store(std::uint64_t client, const record& r);
  void double_slots(std::uint64_t client, record& r);
  void forget_answers(std::uint64_t client, record& r, std::uint64_t below);
  void forget_session(std::uint64_t client, const record& r, table& t);
  void expire(table& t);
  session_decision decide(const codec::session_header& h, std::string_view caller, table& t);

  state_batch& records_;
  std::optional<table> table_;
  bool has_table_changed_ = false;
  std::map<std::uint64_t, record> used_;  ///< by client, since the last flush()
  std::uint64_t applying_ = 0;            ///< the client between begin() and remember()
  session_limits limits_;
  time_rule rule_;
};

}  // namespace troupe::persistence
