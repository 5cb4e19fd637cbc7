// Implements call_native() of scenarios.hpp.
#include <algorithm>
#include <atomic>
#include <latch>
#include <stdexcept>
#include <thread>

#include "bench/durable/bench_app.hpp"
#include "bench/durable/chain_app.hpp"
#include "bench/durable/closed_loop.hpp"
#include "bench/durable/related_app.hpp"
#include "bench/operation.hpp"
#include "durable/protocol.hpp"
#include "processors/key_value_messages.hpp"
#include "processors/kv/key_value.hpp"
#include "troupe/client.hpp"

namespace troupe::bench {
namespace {

namespace kv = processors::kv;

std::string receiver_of(std::uint64_t key, const call_settings& settings) {
  return std::to_string((key + settings.keys / 2) % settings.keys);
}

class native_callers {
 public:
  native_callers(client& through, const call_settings& settings)
      : through_(through),
        settings_(settings),
        store_(through.group(std::string(processors::key_value::group_name))),
        running_(static_cast<std::ptrdiff_t>(settings.clients)),
        loop_(settings) {}

  measurements run() {
    for (std::size_t i = 0; i < settings_.clients; ++i) send_next(i);
    running_.wait();
    return loop_.finish();
  }

 private:
  void send_next(std::size_t caller) {
    const auto key = loop_.begin(caller);
    if (!key) return running_.count_down();
    if (settings_.operation == "put") return put(caller, std::to_string(*key), "12345678");
    if (settings_.operation == "put-large") return put(caller, key_name(*key), next_value());
    if (settings_.operation == "chain") {
      return start_chain<requester>(caller, *key, "", settings_.keys);
    }
    if (settings_.operation == "related-chain") {
      return start_chain<tenant_requester>(
          caller, *key, std::to_string(*key % tenant_count) + '/',
          std::max<std::uint64_t>(settings_.keys / tenant_count, 1));
    }
    if (settings_.starts_runs()) return start_run(caller, *key);
    const auto done = [this, caller](const outcome<std::uint64_t>& total) {
      total ? loop_.complete(caller, *total) : loop_.fail(total.error().message);
      send_next(caller);
    };
    const ref<counter> actor(through_, app_name, std::to_string(*key));
    if (settings_.operation == "call") return actor.call(increment{1}, {}, done);
    actor.call(forward{receiver_of(*key, settings_)}, {}, done);
  }

  /// Values differ, because a database would compress equal ones.
  std::string_view next_value() {
    constexpr std::size_t bytes = 256;
    return std::string_view(values_).substr(values_used_++ * bytes % values_.size(), bytes);
  }

  template <class Requester>
  void start_chain(std::size_t caller, std::uint64_t key, const std::string& prefix,
                   std::uint64_t counters) {
    const ref<Requester> actor(through_, app_name, prefix + std::to_string(key));
    const auto done = [this, caller, key](const outcome<std::uint64_t>& responses) {
      responses ? loop_.complete(caller, key + *responses) : loop_.fail(responses.error().message);
      send_next(caller);
    };
    const auto has_all = [this](std::uint64_t responses) { return responses >= settings_.steps; };
    actor.call(chain_plan{settings_.steps, counters}, {}, [=](const outcome<void>& r) {
      if (!r) return done(raft::unexpected(r.error()));
      actor.wait_until(show{}, has_all, std::chrono::minutes{1}, done);
    });
  }

  void start_run(std::size_t caller, std::uint64_t key) {
    const ref<chain> started(through_, chain_app_name, std::to_string(key));
    const chain_input input{key, settings_.steps, settings_.operation == "sleep"};
    started.call(input, {}, [this, caller, started, input](const outcome<void>& r) {
      if (r && !input.sleeps) return await_result(caller, started);
      r ? loop_.complete(caller, input.value + input.steps) : loop_.fail(r.error().message);
      send_next(caller);
    });
  }

  /// Does what ref::result() does, with a callback.
  void await_result(std::size_t caller, const ref<chain>& started) {
    using status = workflow::status_of<chain>;
    const auto done = [this, caller](const outcome<status>& ended) {
      if (ended && ended->result) {
        loop_.complete(caller, *ended->result);
      } else {
        loop_.fail(ended ? ended->error : ended.error().message);
      }
      send_next(caller);
    };
    started.wait_until(
        workflow::status{}, [](const status& now) { return now.phase != "running"; },
        std::chrono::minutes{1}, done);
  }

  void put(std::size_t caller, const std::string& key, std::string_view value) {
    const auto done = [this, caller](const result& r) {
      if (!r) {
        loop_.fail(r.error().message);
      } else if (const auto reply = kv::decode_write_reply(r->data.view())) {
        loop_.complete(caller, reply->version.value());
      } else {
        loop_.fail(reply.error().what);
      }
      send_next(caller);
    };
    store_.propose(raft::bytes(kv::encode(kv::put{key, value, {}})), {}, done);
  }

  client& through_;
  const call_settings& settings_;
  const group store_;
  const std::string values_ = sample_value(1U << 20U);
  std::atomic<std::size_t> values_used_ = 0;
  std::latch running_;
  closed_loop loop_;
};

/// No message may be queued or rejected, and a sample of the senders must agree with its receivers.
void check_messages(client& through, const call_settings& settings) {
  const auto reply = through.group(app_name).query(durable::encode(durable::status_query{})).get();
  if (!reply) throw std::runtime_error(reply.error().message);
  const auto status = durable::decode_reply<durable::shard_status>(reply->data.view());
  if (!status || status->messages.count != 0 || status->dead_letters.count != 0) {
    throw std::runtime_error("messages are still queued, or have become dead letters");
  }
  for (std::uint64_t key = 0; key < settings.keys; key += 1 + settings.keys / 100) {
    const auto from = ref<counter>(through, app_name, std::to_string(key)).call(show{}).get();
    const auto to = ref<counter>(through, app_name, receiver_of(key, settings)).call(show{}).get();
    if (from && to && from->sent == to->received) continue;
    throw std::runtime_error("the messages of actor " + std::to_string(key) + " did not arrive");
  }
}

/// Every token must finish exactly once. `requests` counts their steps.
measurements pass_tokens(client& through, const call_settings& settings, int way) {
  using clock = std::chrono::system_clock;
  constexpr std::size_t sends_max = 2'000;  // in one handler
  const auto started = clock::now();
  const auto until = std::chrono::ceil<std::chrono::milliseconds>(
      started + std::chrono::duration<double>(settings.seconds));
  const ref<tally> sum(through, app_name, std::to_string(started.time_since_epoch().count()));
  const token each{sum.key(), way, until.time_since_epoch().count(), settings.keys};
  for (std::size_t first = 0; first < settings.clients; first += sends_max) {
    value_of(sum.call(launch{each, first, std::min(first + sends_max, settings.clients)}).get());
  }
  std::this_thread::sleep_until(until);
  const auto has_all = [&](finished now) { return now.tokens >= settings.clients; };
  const auto all = value_of(sum.wait_until(show{}, has_all, std::chrono::minutes{1}).get());
  const std::chrono::duration<double> took = clock::now() - started;
  std::this_thread::sleep_for(std::chrono::milliseconds(50));
  if (value_of(sum.call(show{}).get()).tokens != settings.clients) {
    throw std::runtime_error("a token finished twice");
  }
  const auto steps = static_cast<double>(all.steps);
  return {{"requests", steps}, {"per_second", steps / took.count()}};
}

}  // namespace

measurements call_native(const call_settings& settings) {
  if (settings.operation.starts_with("restate") || settings.operation.starts_with("large_") ||
      settings.operation == "keyed") {
    throw std::runtime_error(settings.operation + " needs --http");
  }
  client_options options;
  options.endpoints = settings.endpoints;
  const auto through = client::connect(options);
  if (!through) throw std::runtime_error(through.error().message);
  if (settings.operation == "messages") return pass_tokens(**through, settings, token::by_message);
  if (settings.operation == "timers") return pass_tokens(**through, settings, token::by_timer);
  if (settings.operation == "effects") return pass_tokens(**through, settings, token::by_effect);
  auto measured = native_callers(**through, settings).run();
  if (settings.operation == "send") check_messages(**through, settings);
  return measured;
}

}  // namespace troupe::bench
