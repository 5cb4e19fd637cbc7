#include <algorithm>
#include <boost/asio/steady_timer.hpp>
#include <iostream>
#include <memory>
#include <random>

#include "bench/tenant_loads/http_link.hpp"
#include "bench/tenant_loads/loads.hpp"

namespace troupe::bench {
namespace {

using namespace std::chrono_literals;

constexpr auto request_pause = 100ms;
/// After a rejected wait or connection.
constexpr auto long_pause = 1s;
constexpr auto connect_interval = 100us;
/// With one source address, the kernel's search for a free port would delay every connect() on this
/// machine, including those of the quiet tenant.
constexpr unsigned source_addresses = 8;

/// From half of `mean` to one and a half. Equal pauses would repeat the first burst forever.
tally::clock::duration around(tally::clock::duration mean) {
  thread_local std::minstd_rand random(std::random_device{}());
  return mean / 2 + tally::clock::duration(
                        std::uniform_int_distribution<tally::clock::rep>(0, mean.count())(random));
}

void run_after(load_context& context, tally::clock::duration pause, std::function<void()> work) {
  const auto timer = std::make_shared<boost::asio::steady_timer>(context.io, pause);
  timer->async_wait([timer, work = std::move(work)](auto) { work(); });
}

/// Sends one request. The callback also gets the size of its command.
using native_sender = std::function<void(std::function<void(const result&, std::size_t bytes)>)>;

void repeat(load_context& context, const std::shared_ptr<const native_sender>& send,
            tally::clock::duration pause) {
  if (context.is_stopping) return;
  ++context.held;
  (*send)([&context, send, pause, began = tally::clock::now()](const result& r, std::size_t bytes) {
    --context.held;
    if (r) {
      context.results.succeed("flood", began, bytes);
      return repeat(context, send, pause);
    }
    const auto code = r.error().code;
    const bool is_first = context.results.fail("flood", std::string(name_of(code)));
    if (is_first && code == error_code::disk_full) std::cout << "disk_full" << std::endl;
    run_after(context, around(pause), [&context, send, pause] { repeat(context, send, pause); });
  });
}

void flood(load_context& context, std::size_t in_flight, tally::clock::duration pause,
           native_sender send) {
  const auto shared = std::make_shared<const native_sender>(std::move(send));
  for (std::size_t i = 0; i < in_flight; ++i) repeat(context, shared, pause);
}

/// One connection, which is opened again after a failure.
class http_flooder : public std::enable_shared_from_this<http_flooder> {
 public:
  http_flooder(load_context& context, unsigned source, std::uint16_t port, std::string request,
               bool repeats)
      : context_(context),
        source_(source),
        port_(port),
        request_(std::move(request)),
        repeats_(repeats) {}

  void open_after(tally::clock::duration pause) {
    run_after(context_, pause, [this, self = shared_from_this()] {
      link_.open(source_, port_, [this, self](const std::string& failure) {
        ++context_.held;
        failure.empty() ? link_.ask(request_, on_response()) : fail(failure);
      });
    });
  }

 private:
  http_link::completion on_response() {
    return [this, self = shared_from_this()](const std::string& failure) {
      if (!failure.empty()) return fail(failure);
      repeats_ ? link_.ask(request_, on_response()) : link_.read(on_response());
    };
  }

  void fail(const std::string& failure) {
    --context_.held;
    context_.results.fail("flood", failure);
    link_.close();
    open_after(around(long_pause));
  }

  load_context& context_;
  const unsigned source_;
  const std::uint16_t port_;
  const std::string request_;
  const bool repeats_;
  http_link link_{context_.io};
};

}  // namespace

void flood_writes(load_context& context, const group& to, std::size_t in_flight,
                  std::size_t value_bytes, std::size_t keys) {
  // Values are random and differ, so that RocksDB cannot compress them.
  constexpr std::size_t offsets = 1U << 20U;
  std::string noise(offsets + value_bytes, '\0');
  std::ranges::generate(noise, [random = std::mt19937(std::random_device{}())]() mutable {
    return static_cast<char>(random());
  });
  const auto sent = std::make_shared<std::atomic<std::size_t>>(0);
  flood(context, in_flight, request_pause, [=, &context](auto done) {
    const auto number = (*sent)++;
    auto command = std::format("put {}/{:08} ", value_bytes, number % keys);
    command.append(noise, number * value_bytes % offsets, value_bytes);
    const auto bytes = command.size();
    ++context.pending;
    to.propose(shared_bytes(std::move(command)), {},
               [&context, bytes, done = std::move(done)](const result& r) {
                 done(r, bytes);
                 --context.pending;
               });
  });
}

void flood_queries(load_context& context, const group& to, std::size_t in_flight,
                   const std::string& text, const query_options& options) {
  const auto pause = options.after ? long_pause : request_pause;
  flood(context, in_flight, pause, [to, options, request = shared_bytes(text)](auto done) {
    to.query(request, options, [done = std::move(done)](const result& r) { done(r, 0); });
  });
}

void flood_http(load_context& context, std::uint16_t port, const std::string& target,
                std::size_t connections, bool repeats) {
  for (unsigned i = 0; i < connections; ++i) {
    std::make_shared<http_flooder>(context, 2 + i % source_addresses, port,
                                   http_request("GET", target), repeats)
        ->open_after(i * connect_interval);
  }
}

}  // namespace troupe::bench
