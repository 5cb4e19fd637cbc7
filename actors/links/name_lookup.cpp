#include "actors/links/name_lookup.hpp"

#include <algorithm>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <system_error>
#include <thread>
#include <unordered_map>
#include <utility>

namespace troupe::actors {

namespace asio = boost::asio;

namespace {

using steady = std::chrono::steady_clock;

/// Hosts that need no DNS lookup: IP addresses, and invalid names (a name has no colon).
std::optional<host_addresses> without_asking(const std::string& host) {
  boost::system::error_code is_name;
  const auto address = asio::ip::make_address(host, is_name);
  if (!is_name) return host_addresses{{address}, {}};
  if (host.find(':') == std::string::npos) return std::nullopt;
  return host_addresses{{}, "'" + host + "' is not a valid address"};
}

host_addresses ask_system(const std::string& name) {
  // Only constructs the resolver; it is never run.
  asio::io_context unused;
  asio::ip::tcp::resolver resolver(unused);
  boost::system::error_code failed;
  host_addresses out;
  for (const auto& entry : resolver.resolve(name, "", failed)) {
    const auto address = entry.endpoint().address();
    // The hosts file may list an address twice.
    const bool is_new = std::find(out.found.begin(), out.found.end(), address) == out.found.end();
    if (is_new) out.found.push_back(address);
  }
  if (failed) out.why = failed.message();
  if (!failed && out.found.empty()) out.why = "the name has no address";
  out.may_pass = failed == asio::error::host_not_found_try_again;
  return out;
}

}  // namespace

host_addresses look_up(const std::string& host) {
  if (auto known = without_asking(host)) return *std::move(known);
  return ask_system(host);
}

/// The cache, the waiting callers and the queue of names to resolve.
class name_lookup::names : public std::enable_shared_from_this<names> {
 public:
  names(asio::io_context& io, name_lookup_options options) : io_(io), options_(std::move(options)) {
    if (!options_.ask) options_.ask = ask_system;
  }

  void resolve(const std::string& name, std::chrono::milliseconds limit, answer done) {
    std::unique_lock lock(mutex_);
    if (stopped_) return;
    if (const auto now = known_or_asked(name)) {
      lock.unlock();
      return done(*now);
    }
    const auto caller = std::make_shared<listener>(io_, limit, std::move(done));
    names_[name].waiting.push_back(caller);
    // Destroying the listener cancels the wait.
    caller->limit.async_wait([weak = weak_from_this(), weak_caller = std::weak_ptr(caller), name,
                              limit](auto cancelled) {
      const auto self = weak.lock();
      const auto late = weak_caller.lock();
      if (!cancelled && self && late) self->give_up(name, late, limit);
    });
  }

  void stop() {
    std::unordered_map<std::string, entry> forgotten;  // destroyed after unlocking
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    to_ask_.clear();
    forgotten.swap(names_);
  }

 private:
  struct listener {
    listener(asio::io_context& io, std::chrono::milliseconds most, answer notify)
        : limit(io, most), done(std::move(notify)) {}
    asio::steady_timer limit;
    answer done;
  };
  using listener_ptr = std::shared_ptr<listener>;

  enum class asking : std::uint8_t { no, soon, now };

  struct entry {
    host_addresses last;
    steady::time_point until;  ///< when `last` expires
    asking state = asking::no;
    std::vector<listener_ptr> waiting;
  };

  static host_addresses overload_result() { return {{}, "too many DNS lookups in progress", true}; }

  /// The result if one is available now; empty while the name is being resolved.
  std::optional<host_addresses> known_or_asked(const std::string& name) {
    if (!names_.contains(name) && !evict()) return overload_result();
    auto& e = names_[name];
    if (steady::now() < e.until) return e.last;
    const bool is_asked = e.state != asking::no || ask(name, e);
    // Return the stale result; the next caller gets the refreshed one.
    if (!e.last.found.empty()) return e.last;
    return is_asked ? std::nullopt : std::optional(overload_result());
  }

  bool evict() {
    if (names_.size() < options_.names_max) return true;
    const auto now = steady::now();
    std::erase_if(names_, [&](const auto& n) {
      return n.second.state == asking::no && n.second.until < now;
    });
    return names_.size() < options_.names_max;
  }

  bool ask(const std::string& name, entry& e) {
    if (jobs_ >= options_.jobs_max) return false;
    if (threads_ < options_.threads && !start_thread() && threads_ == 0) return false;
    ++jobs_;
    to_ask_.push_back(name);
    e.state = asking::soon;
    return true;
  }

  /// False if no thread can be created.
  bool start_thread() {
    try {
      std::thread([self = shared_from_this()] { self->work(); }).detach();
    } catch (const std::system_error&) {
      return false;
    }
    ++threads_;
    return true;
  }

  void work() {
    std::unique_lock lock(mutex_);
    while (!to_ask_.empty()) {
      const auto name = std::move(to_ask_.front());
      to_ask_.pop_front();
      names_[name].state = asking::now;
      lock.unlock();
      const auto found = options_.ask(name);
      lock.lock();
      --jobs_;
      if (!stopped_) answered(names_[name], found);
    }
    --threads_;
  }

  void answered(entry& e, const host_addresses& found) {
    // An unreachable name server does not invalidate the cached result.
    if (!found.may_pass || e.last.found.empty()) e.last = found;
    e.until = steady::now() + options_.kept;
    e.state = asking::no;
    // Under the lock, so that nothing is posted after stop().
    for (const auto& caller : std::exchange(e.waiting, {})) {
      asio::post(io_, [caller, found] { caller->done(found); });
    }
  }

  void give_up(const std::string& name, const listener_ptr& caller,
               std::chrono::milliseconds limit) {
    std::unique_lock lock(mutex_);
    const auto at = names_.find(name);
    if (at == names_.end() || std::erase(at->second.waiting, caller) == 0) return;
    const bool was_asked = at->second.state == asking::now;
    lock.unlock();
    if (!was_asked) return caller->done(overload_result());
    caller->done({{}, "the name was not resolved within " + std::to_string(limit.count()) + " ms"});
  }

  asio::io_context& io_;
  name_lookup_options options_;
  std::mutex mutex_;
  std::unordered_map<std::string, entry> names_;
  std::deque<std::string> to_ask_;
  std::size_t jobs_ = 0;  ///< lookups queued or in progress
  std::size_t threads_ = 0;
  bool stopped_ = false;
};

name_lookup::name_lookup(asio::io_context& io, name_lookup_options options)
    : names_(std::make_shared<names>(io, std::move(options))) {}

name_lookup::~name_lookup() {
  stop();
}

void name_lookup::resolve(const std::string& host, std::chrono::milliseconds limit, answer done) {
  if (const auto known = without_asking(host)) return done(*known);
  names_->resolve(host, limit, std::move(done));
}

void name_lookup::stop() {
  names_->stop();
}

}  // namespace troupe::actors
