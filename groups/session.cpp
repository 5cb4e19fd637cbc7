#include "groups/session.hpp"

#include <mutex>
#include <set>

#include "actors/deadline.hpp"
#include "actors/links/backoff.hpp"
#include "codec/session_codec.hpp"
#include "groups/requests/timed_backend.hpp"

namespace troupe {
namespace {

using clock = std::chrono::steady_clock;

constexpr std::size_t unanswered_max = 64;
/// An attempt that was lost is noticed after this long at the latest.
constexpr std::chrono::milliseconds attempt_max{2'000};
/// Between attempts: short against an election, and ever longer where nobody comes back.
constexpr actors::backoff_limits between_attempts{std::chrono::milliseconds{20},
                                                  std::chrono::milliseconds{640}};

/// One command until it is answered, or its time is over, or its client or node has ended.
struct attempts {
  group where;
  raft::bytes command;  ///< with its session header: every attempt is the same
  clock::time_point deadline;
  completion done;
  actors::backoff wait{between_attempts};
  bool may_have_happened = false;  ///< the outcome of an attempt is unknown
};

bool may_have_been_lost(error_code code) {
  const bool surely_not_done = is_retriable(code) && !is_full(code);
  return surely_not_done || code == error_code::outcome_unknown;
}

/// Only these say what became of the command; all others speak of one attempt alone.
bool is_of_the_command(error_code code) {
  return code == error_code::refused || code == error_code::too_large ||
         code == error_code::invalid_argument;
}

void finish(const attempts& a, result r) {
  if (!r && a.may_have_happened && !is_of_the_command(r.error().code)) {
    r = raft::unexpected(
        error{error_code::outcome_unknown,
              "an attempt was lost, and the last one failed with: " + r.error().message,
              {}});
  }
  actors::call_back(a.done, std::move(r));
}

void attempt(const std::shared_ptr<attempts>& a);

void attempted(const std::shared_ptr<attempts>& a, result r) {
  const auto code = r ? error_code::ok : r.error().code;
  a->may_have_happened = a->may_have_happened || code == error_code::outcome_unknown;
  // The client or node that the session is used through is the only one that says it is stopping.
  const bool is_over = code == error_code::shutting_down || !may_have_been_lost(code);
  const auto pause = is_over ? std::chrono::milliseconds{0} : a->wait.next();
  if (is_over || a->deadline - clock::now() <= pause) return finish(*a, std::move(r));
  groups::call_after(*a->where.backend(), pause, [a] { attempt(a); });
}

void attempt(const std::shared_ptr<attempts>& a) {
  const std::chrono::milliseconds left{milliseconds_left(clock::now(), a->deadline)};
  propose_options options;
  options.timeout = std::clamp(left, std::chrono::milliseconds{1}, attempt_max);
  options.in_session = true;
  a->where.propose(a->command, options, [a](result r) { attempted(a, std::move(r)); });
}

}  // namespace

class session::internals {
 public:
  internals(group where, std::uint64_t id) : where_(std::move(where)), id_(id) {}

  [[nodiscard]] std::uint64_t id() const { return id_; }

  /// The header of the next command; nothing when too many are unanswered.
  std::optional<codec::session_header> begin() {
    std::lock_guard lock(guard_);
    // Behind the oldest unanswered command the group keeps every answer, also those that are here.
    const bool is_full = !unanswered_.empty() && next_ - *unanswered_.begin() >= unanswered_max;
    if (is_full) return std::nullopt;
    codec::session_header h;
    h.client = id_;
    h.sequence = next_++;
    unanswered_.insert(h.sequence);
    h.acked = *unanswered_.begin();
    return h;
  }
  /// Its answer is here: the group may forget it.
  void end(std::uint64_t sequence) {
    std::lock_guard lock(guard_);
    unanswered_.erase(sequence);
  }
  [[nodiscard]] const group& where() const { return where_; }

 private:
  group where_;
  std::uint64_t id_;
  std::mutex guard_;
  std::uint64_t next_ = 1;
  std::set<std::uint64_t> unanswered_;
};

session::session(std::shared_ptr<internals> parts) : internals_(std::move(parts)) {}

void session::open(group where, const session_options& options, std::function<void(opened)> done) {
  codec::session_header h;
  h.ttl_ms = static_cast<std::uint64_t>(bounded(options.time_to_live).count());
  auto answered = [where, done = std::move(done)](result r) {
    // A registration that was sent twice leaves a session that nobody uses; it expires.
    if (!r) return done(raft::unexpected(r.error()));
    done(session(std::make_shared<internals>(where, r->index.value())));
  };
  attempt(std::make_shared<attempts>(attempts{where, raft::bytes(codec::encode_session(h, {})),
                                              deadline_after(clock::now(), options.timeout),
                                              std::move(answered)}));
}

std::future<session::opened> session::open(group where, const session_options& options) {
  auto promised = std::make_shared<std::promise<opened>>();
  auto future = promised->get_future();
  open(std::move(where), options, [promised](opened s) { promised->set_value(std::move(s)); });
  return future;
}

void session::propose(raft::bytes command, const propose_options& options, completion done) const {
  const auto header = internals_->begin();
  if (!header) {
    return done(raft::unexpected(
        error{error_code::overloaded,
              "a session has at most " + std::to_string(unanswered_max) + " pending commands",
              {}}));
  }
  auto answered = [parts = internals_, sequence = header->sequence,
                   done = std::move(done)](result r) {
    parts->end(sequence);
    done(std::move(r));
  };
  attempt(std::make_shared<attempts>(
      attempts{internals_->where(), raft::bytes(codec::encode_session(*header, command.view())),
               deadline_after(clock::now(), options.timeout), std::move(answered)}));
}

std::future<result> session::propose(std::string command, const propose_options& options) const {
  auto promised = std::make_shared<std::promise<result>>();
  auto future = promised->get_future();
  propose(raft::bytes(std::move(command)), options,
          [promised](result r) { promised->set_value(std::move(r)); });
  return future;
}

std::uint64_t session::id() const {
  return internals_->id();
}

}  // namespace troupe
