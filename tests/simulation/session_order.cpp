#include "tests/simulation/session_order.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "groups/requests/session_window.hpp"
#include "persistence/memory_state.hpp"
#include "persistence/sessions.hpp"
#include "tests/simulation/chance.hpp"
#include "tests/simulation/violation.hpp"

namespace troupe::simulation {
namespace {

class session_world {
 public:
  session_world(std::uint64_t seed, std::FILE* out)
      : chance_(seed),
        out_(out),
        fault_per_mille_(chance_.between(5, 200)),
        ordered_from_(chance_.one_in(4) ? chance_.below(2 * calm_from) : 0),
        has_slots_(ordered_from_ == 0 && !chance_.one_in(3)),
        window_({.client = 1, .ttl_ms = codec::session_in_order},
                has_slots_ && chance_.one_in(4) ? codec::session_slots_max : window::base_size) {}

  void run() {
    table_.open({.acked = has_slots_ ? codec::session_slots_max : 0}, raft::log_index{1},
                raft::term{1});
    submit();
    while (!events_.empty()) {
      const auto next = events_.extract(events_.begin());
      now_ = next.key();
      next.mapped()();
      while (const auto action = window_.next_action(now_)) {
        std::visit([this](const auto& a) { perform(a); }, *action);
      }
      require(now_ < window::time_point{} + patient, "a failed command blocks no later one");
    }
    require(completed_ == command_count(), "every command of a session completes");
    for (const auto sequence : not_applied_) {
      require(!applied_.contains(sequence), "a command reported as failed is never applied");
    }
  }

 private:
  using window = groups::session_window;
  using ms = std::chrono::milliseconds;
  using verdict = persistence::session_answer::outcome;

  /// Faults end when this command is submitted. The pipeline has recovered two windows later.
  static constexpr std::uint64_t calm_from = 150;
  [[nodiscard]] std::uint64_t recovered_from() const { return calm_from + 2 * window_.size(); }
  [[nodiscard]] std::uint64_t command_count() const { return recovered_from() + 20; }
  static constexpr ms patient{3'600'000};
  static constexpr ms one_way{5};

  static result failure(error_code code, std::string message = {}) {
    return raft::unexpected(error{code, std::move(message), {}});
  }
  /// It is also the reply. Four long ones fill a session with slots, so they end before the faults.
  static std::string command_text(std::uint64_t sequence) {
    return std::to_string(sequence).append(sequence < 100 && sequence % 5 == 0 ? 300 : 0, ' ');
  }
  static void complete(const std::optional<window::completed>& c) {
    if (c) c->done(c->outcome);
  }
  void after(ms delay, std::function<void()> task) {
    events_.emplace(now_ + delay, std::move(task));
  }

  void submit() {
    if (submitted_ == command_count()) return;
    after(ms{window_.is_full() ? 50 : chance_.below(3)}, [this] { submit(); });
    if (window_.is_full()) return;
    const auto sequence = ++submitted_;
    const bool is_hasty = sequence < calm_from && chance_.one_in(8);
    const auto deadline = now_ + (is_hasty ? ms{chance_.below(6'000)} : patient);
    window_.add(command_text(sequence), deadline, [=, this](const result& r) {
      ++completed_;
      require(now_ <= deadline + 2 * one_way, "a command completes by its deadline");
      if (r) {
        require(applied_.contains(sequence) && r->data.view() == command_text(sequence),
                "a command that succeeded was applied, and has its own reply");
        return;
      }
      require(is_hasty || shed_.contains(sequence), "a command does not fail because of another");
      if (r.error().code != error_code::outcome_unknown) not_applied_.insert(sequence);
    });
  }

  void perform(const window::timer& t) {
    after(t.delay, [this, t] { complete(window_.on_timer(t)); });
  }

  void perform(const window::attempt& a) {
    if (a.sequence >= recovered_from()) {
      require(a.sequence > newest_sent_, "without faults, a command is sent once");
      require(a.sequence == submitted_, "without faults, a command does not wait for earlier ones");
    }
    newest_sent_ = std::max(newest_sent_, a.sequence);
    if (now_ < leaderless_until_) return respond(a, one_way, failure(error_code::no_leader));
    if (submitted_ >= calm_from || !chance_.per_mille(fault_per_mille_)) return carry(a, one_way);
    switch (chance_.below(5)) {
      case 0:  // the leader fails, and the next one may have the entry
        leaderless_until_ = now_ + ms{chance_.below(500)};
        if (chance_.one_in(2)) after(one_way, [this, a] { std::ignore = apply(a.entry); });
        return respond(a, one_way, failure(error_code::outcome_unknown));
      case 1:  // lost
        return respond(a, a.timeout, failure(error_code::outcome_unknown));
      case 2:
        shed_.insert(a.sequence);
        return respond(a, one_way, failure(error_code::overloaded));
      case 3:  // overtaken
        return carry(a, ms{chance_.below(50)});
      default:  // may arrive after the client has given up
        return carry(a, ms{chance_.below(5'000)});
    }
  }

  void carry(const window::attempt& a, ms delay) {
    const bool is_late = delay > a.timeout;
    if (is_late) respond(a, a.timeout, failure(error_code::outcome_unknown));
    after(delay, [this, a, is_late] {
      const auto r = apply(a.entry);
      if (!is_late) respond(a, one_way, r);
    });
  }

  void respond(const window::attempt& a, ms delay, const result& r) {
    after(delay,
          [this, sequence = a.sequence, r] { complete(window_.on_result(sequence, r, now_)); });
  }

  result apply(const raft::bytes& entry) {
    const auto sent = codec::decode_session(entry);
    auto header = sent->header;
    if (++entries_ <= ordered_from_) header.ttl_ms = 0;
    if (chance_.one_in(4)) table_.flush();  // a batch ends
    const auto decided = table_.begin(header, raft::term{1});
    const auto* const known = std::get_if<persistence::session_answer>(&decided);
    if (out_ != nullptr) {
      const auto line = "session: sequence " + std::to_string(header.sequence) + ", acked " +
                        std::to_string(header.acked) + ": " +
                        (known != nullptr ? known->text : "applied") + "\n";
      std::fputs(line.c_str(), out_);
    }
    if (known != nullptr) {
      if (known->how == verdict::applied) return response{raft::bytes(known->text), {}, {}};
      const bool is_limited = known->how == verdict::limited;
      const auto code = is_limited ? error_code::overloaded : error_code::invalid_argument;
      return raft::unexpected(error{code, known->text, {}, known->reason});
    }
    if (entries_ <= ordered_from_) unordered_through_ = submitted_;
    require(applied_.insert(header.sequence).second, "a session applies a command once");
    require(header.sequence <= unordered_through_ || header.sequence == *applied_.rbegin(),
            "a session's commands are applied in order");
    table_.remember(header, {verdict::applied, std::string(sent->command.view()), {}, {}});
    return response{sent->command, {}, {}};
  }

  chance chance_;
  std::FILE* out_;
  std::uint32_t fault_per_mille_;
  std::uint64_t ordered_from_;  ///< the group reaches level 5 after this many entries
  bool has_slots_;
  std::uint64_t unordered_through_ = 0;  ///< the last command submitted before that
  window::time_point now_;
  window::time_point leaderless_until_;
  std::multimap<window::time_point, std::function<void()>> events_;
  window window_;
  persistence::memory_space empty_;
  persistence::memory_batch records_{empty_};
  persistence::sessions table_{records_, {.slot_bytes_max = 1'000}};
  std::uint64_t submitted_ = 0;
  std::uint64_t newest_sent_ = 0;
  std::uint64_t entries_ = 0;
  std::uint64_t completed_ = 0;
  std::set<std::uint64_t> applied_;
  std::set<std::uint64_t> not_applied_;  ///< according to their results
  std::set<std::uint64_t> shed_;         ///< rejected by an overloaded node
};

}  // namespace

void check_session_order(std::uint64_t seed, std::FILE* out) {
  session_world(seed, out).run();
}

}  // namespace troupe::simulation
