#include <boost/asio/steady_timer.hpp>
#include <charconv>
#include <deque>
#include <memory>
#include <mutex>

#include "bench/arrivals.hpp"
#include "bench/tenant_loads/http_link.hpp"
#include "bench/tenant_loads/loads.hpp"

namespace troupe::bench {
namespace {

constexpr std::size_t quiet_value_bytes = 256;

/// One tenant's requests.
class prober {
 public:
  prober(load_context& context, const quiet_tenant& tenant)
      : context_(context),
        tenant_(tenant),
        http_write_(http_request("POST", "/admin/v1/groups/" + tenant.group.name() + "/command",
                                 "put visit " + std::string(quiet_value_bytes, 'v'))),
        http_read_(http_request(
            "GET", "/admin/v1/groups/" + tenant.group.name() + "/query?text=get%20visit")) {}

  /// The value starts with the time, from which wait() measures.
  void write() {
    if (!is_waiting_.exchange(true)) wait();
    const auto now = tally::clock::now();
    {
      const std::scoped_lock lock(mutex_);
      undelivered_.push_back(now);
    }
    const auto ticks = now.time_since_epoch().count();
    tenant_.group.propose(shared_bytes(std::format("put sent {:<{}}", ticks, quiet_value_bytes)),
                          {}, native_result("write"));
  }

  void read() {
    tenant_.group.query(shared_bytes(std::string("get sent")), {}, native_result("read"));
  }

  void visit() {
    const auto link = std::make_shared<http_link>(context_.io);
    const auto done = measure("new connection");
    link->open(1, tenant_.http_port, [this, link, done](const std::string& unconnected) {
      if (!unconnected.empty()) return done(unconnected);
      link->ask(http_write_, [this, link, done](const std::string& unwritten) {
        if (!unwritten.empty()) return done(unwritten);
        link->ask(http_read_, [link, done](const std::string& unread) { done(unread); });
      });
    });
  }

 private:
  [[nodiscard]] std::string series(const char* request) const {
    return tenant_.group.name() + ", " + request;
  }

  http_link::completion measure(const char* request) {
    ++context_.pending;
    return [this, request, began = tally::clock::now()](const std::string& failure) {
      if (failure.empty()) {
        context_.results.succeed(series(request), began);
      } else {
        context_.results.fail(series(request), failure);
      }
      --context_.pending;
    };
  }

  completion native_result(const char* request) {
    return [done = measure(request)](const result& r) {
      done(r ? "" : std::string(name_of(r.error().code)));
    };
  }

  /// A late response covers several writes, and each of them has waited for it.
  void deliver_until(tally::clock::time_point sent) {
    const std::scoped_lock lock(mutex_);
    for (; !undelivered_.empty() && undelivered_.front() <= sent; undelivered_.pop_front()) {
      context_.results.succeed(series("wait"), undelivered_.front());
    }
  }

  /// After a failure, the next write starts it again.
  void wait() {
    const auto follow = [this](const result& r) {
      if (context_.is_stopping) return;
      if (!r) {
        context_.results.fail(series("wait"), std::string(name_of(r.error().code)));
        is_waiting_ = false;
        return;
      }
      const auto value = r->data.view();
      tally::clock::rep ticks = 0;
      std::from_chars(value.data(), value.data() + value.size(), ticks);
      deliver_until(tally::clock::time_point(tally::clock::duration(ticks)));
      index_ = r->index;
      wait();
    };
    tenant_.group.query(shared_bytes(std::string("get sent")), {.after = index_}, follow);
  }

  load_context& context_;
  const quiet_tenant tenant_;
  const std::string http_write_;
  const std::string http_read_;
  /// Only one wait() is in flight, and only it uses `index_`.
  std::atomic<bool> is_waiting_ = false;
  raft::log_index index_;
  std::mutex mutex_;
  std::deque<tally::clock::time_point> undelivered_;
};

/// Sends the requests in turn, evenly spaced.
class pacer : public std::enable_shared_from_this<pacer> {
 public:
  pacer(load_context& context, std::vector<std::function<void()>> requests, double per_second)
      : context_(context),
        requests_(std::move(requests)),
        times_(per_second * static_cast<double>(requests_.size()), tally::clock::now()) {}

  /// It goes on after a stop, without sending, which keeps the probers alive.
  void next() {
    timer_.expires_at(times_.take());
    timer_.async_wait([this, self = shared_from_this()](auto) {
      if (!context_.is_stopping) {
        context_.results.succeed("late", timer_.expiry());
        requests_[sent_++ % requests_.size()]();
      }
      next();
    });
  }

 private:
  load_context& context_;
  const std::vector<std::function<void()>> requests_;
  arrivals times_;
  boost::asio::steady_timer timer_{context_.io};
  std::size_t sent_ = 0;
};

}  // namespace

void pace_requests(load_context& context, const std::vector<quiet_tenant>& tenants,
                   double per_second) {
  std::vector<std::function<void()>> requests;
  for (const auto& tenant : tenants) {
    const auto sender = std::make_shared<prober>(context, tenant);
    for (const auto request : {&prober::write, &prober::read, &prober::visit}) {
      requests.emplace_back(std::bind_front(request, sender));
    }
  }
  std::make_shared<pacer>(context, std::move(requests), per_second)->next();
}

}  // namespace troupe::bench
