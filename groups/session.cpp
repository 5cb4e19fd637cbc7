#include "troupe/session.hpp"

#include <algorithm>
#include <mutex>

#include "actors/callback.hpp"
#include "actors/deadline.hpp"
#include "actors/result.hpp"
#include "actors/watched_future.hpp"
#include "codec/big_endian.hpp"
#include "codec/session_codec.hpp"
#include "groups/requests/session_window.hpp"
#include "groups/requests/timed_backend.hpp"

namespace troupe {
namespace {

/// `granted` is the reply to a registration; see codec::session_slots_max.
std::size_t window_size_in(std::string_view granted) {
  constexpr auto base = groups::session_window::base_size;
  if (granted.size() != sizeof(std::uint64_t)) return base;
  return std::clamp<std::size_t>(codec::load_big_endian<std::uint64_t>(granted.data()), base,
                                 codec::session_slots_max);
}

}  // namespace

/// Connects a session_window to the group's backend and timer. Both may call back at once or from
/// another thread, so neither they nor a completion are called with the lock held.
class session::internals : public std::enable_shared_from_this<internals> {
 public:
  internals(group where, const codec::session_header& header, std::size_t window_size)
      : where_(std::move(where)),
        clock_(groups::clock_of(*where_.backend())),
        id_(header.client),
        window_(header, window_size) {}

  [[nodiscard]] std::uint64_t id() const { return id_; }
  [[nodiscard]] const group& where() const { return where_; }
  [[nodiscard]] std::size_t commands_max() const { return window_.size(); }

  void propose(std::string_view command, std::chrono::milliseconds timeout,
               std::optional<raft::term> expected_term, completion done) {
    const auto now = clock_.time_now();
    std::unique_lock lock(guard_);
    if (window_.is_full()) {
      lock.unlock();
      const auto why = "a session has at most " + std::to_string(commands_max()) +
                       " pending commands, counted from the oldest, and at most " +
                       std::to_string(window::base_size) + " if they total " +
                       std::to_string(window::grown_bytes_max) + " bytes";
      return done(raft::unexpected(error{error_code::overloaded, why, {}}));
    }
    window_.add(command, deadline_after(now, timeout), std::move(done), expected_term);
    drain(lock, now);
  }

 private:
  using clock = std::chrono::steady_clock;
  using window = groups::session_window;

  /// One thread at a time performs the actions, so that attempts reach the backend in order.
  void drain(std::unique_lock<std::mutex>& lock, clock::time_point now) {
    if (std::exchange(is_draining_, true)) return;
    while (auto action = window_.next_action(now)) {
      lock.unlock();
      std::visit([this](auto& a) { perform(std::move(a)); }, *action);
      now = clock_.time_now();
      lock.lock();
    }
    is_draining_ = false;
  }

  void perform(window::attempt a) {
    propose_options options;
    options.timeout = a.timeout;
    options.expected_term = a.expected_term;
    options.in_session = true;
    where_.propose(std::move(a.entry), options,
                   [self = shared_from_this(), sequence = a.sequence](result r) {
                     self->step([&](window& w, clock::time_point now) {
                       return w.on_result(sequence, std::move(r), now);
                     });
                   });
  }

  void perform(window::timer t) {
    clock_.run_after(t.delay, [self = shared_from_this(), t] {
      self->step([&](window& w, clock::time_point) { return w.on_timer(t); });
    });
  }

  template <class Input>
  void step(const Input& input) {
    const auto now = clock_.time_now();
    std::unique_lock lock(guard_);
    auto completed = input(window_, now);
    drain(lock, now);
    lock.unlock();
    if (completed) actors::call_back(completed->done, std::move(completed->outcome));
  }

  group where_;
  const groups::backend_clock& clock_;  ///< of `where_`
  std::uint64_t id_;
  std::mutex guard_;
  window window_;
  bool is_draining_ = false;
};

session::session(std::shared_ptr<internals> parts) : internals_(std::move(parts)) {}

void session::open(group where, const session_options& options, std::function<void(opened)> done) {
  codec::session_header h;
  h.acked = codec::session_slots_max;
  h.ttl_ms = static_cast<std::uint64_t>(bounded(options.time_to_live).count());
  auto answered = [where, done = std::move(done)](result r) {
    // A registration that was sent twice leaves a session that nobody uses; it expires.
    if (!r) return done(raft::unexpected(r.error()));
    const codec::session_header commands{.client = r->index.value(),
                                         .ttl_ms = codec::session_in_order};
    done(session(std::make_shared<internals>(where, commands, window_size_in(r->data.view()))));
  };
  std::make_shared<internals>(std::move(where), h, 1)
      ->propose({}, options.timeout, std::nullopt, std::move(answered));
}

std::future<session::opened> session::open(group where, const session_options& options) {
  return watched_future::of<opened>(
      [&](const auto& done) { open(std::move(where), options, done); });
}

void session::propose(raft::bytes command, const propose_options& options, completion done) const {
  // A completion that runs at once may destroy this session.
  const auto parts = internals_;
  parts->propose(command.view(), options.timeout, options.expected_term, std::move(done));
}

std::future<result> session::propose(std::string command, const propose_options& options) const {
  return watched_future::of<result>(
      [&](const auto& done) { propose(raft::bytes(std::move(command)), options, done); });
}

const group& session::target() const {
  return internals_->where();
}

std::uint64_t session::id() const {
  return internals_->id();
}

std::size_t session::commands_max() const {
  return internals_->commands_max();
}

}  // namespace troupe
