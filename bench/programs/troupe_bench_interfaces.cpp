// troupe-bench-interfaces: the C++ server and callers of bench/interfaces.
//
// A caller reads lines of `LOAD BYTES KEYS IN_FLIGHT COUNT`. It runs that many requests, and then
// prints how many have completed. A request that fails, or gets a wrong response, ends the process.
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <deque>
#include <format>
#include <future>
#include <iostream>
#include <mutex>
#include <thread>

#include "bench/channel_loads/nodes.hpp"
#include "bench/durable/connections.hpp"
#include "bench/interface_loads/programs.hpp"
#include "bench/operation.hpp"
#include "bench/tenant_loads/http_link.hpp"
#include "durable/protocol.hpp"
#include "troupe/caf.hpp"
#include "troupe/client.hpp"
#include "troupe/kv.hpp"
#include "troupe/server.hpp"

namespace troupe::bench {
namespace {

using std::size_t;
using request_done = std::function<void(error)>;
/// Runs `count` requests.
using load = std::function<size_t(size_t count)>;

constexpr std::chrono::seconds timeout{60};
constexpr std::uint32_t shards = 16;

struct load_shape {
  std::string name;
  size_t bytes = 0;
  size_t keys = 0;
  size_t in_flight = 0;
  friend bool operator==(const load_shape&, const load_shape&) = default;
};

auto ending(request_done done) {
  return [done = std::move(done)](const auto& r) { done(r ? error{} : r.error()); };
}

error failure(std::string why) {
  return {error_code::refused, std::move(why), {}};
}

/// Passes `start` a number below `count` that no other request in flight has.
request_starter with_callers(size_t count, request_starter start) {
  struct idle_callers {
    std::mutex guard;
    std::vector<size_t> numbers;
  };
  const auto idle = std::make_shared<idle_callers>();
  for (size_t caller = 0; caller < count; ++caller) idle->numbers.push_back(caller);
  return [idle, start = std::move(start)](size_t /*number*/, request_done done) {
    std::unique_lock lock(idle->guard);
    const auto caller = idle->numbers.back();
    idle->numbers.pop_back();
    lock.unlock();
    start(caller, [idle, caller, done = std::move(done)](const error& why) {
      {
        const std::scoped_lock returning(idle->guard);
        idle->numbers.push_back(caller);
      }
      done(why);
    });
  };
}

/// Started on first use, because its idle threads take CPU time.
caf::actor_system& callers_system() {
  static caf::actor_system_config config;
  static caf::actor_system system{config};
  return system;
}

class loads {
 public:
  /// `remote` is null if the nodes are in this process.
  loads(group plain, client* remote, std::string http_address, const std::string& token)
      : plain_(std::move(plain)),
        remote_(remote),
        http_address_(std::move(http_address)),
        authorization_(token.empty() ? "" : "Authorization: Bearer " + token + "\r\n") {}

  [[noreturn]] void serve() {
    load current;
    load_shape next;
    size_t count = 0;
    while (std::cin >> next.name >> next.bytes >> next.keys >> next.in_flight >> count) {
      if (next != shape_) {
        shape_ = next;
        value_ = sample_value(shape_.bytes);
        current = prepare(shape_.name);
      }
      std::cout << current(count) << std::endl;
    }
    std::_Exit(0);  // The data is thrown away.
  }

 private:
  load prepare(const std::string& name) {
    if (name == "command") return commands(plain_);
    if (name == "actor-command") return commands(plain_.sibling("typed"));
    if (name == "session") return in_sessions();
    if (name == "handle") return through(spawn_group_actor_handle(callers_system(), plain_));
    if (name == "session-handle") {
      return through(spawn_ordered_group_handle(callers_system(), new_session()));
    }
    if (name == "get" || name == "scan") return reads(name == "scan" ? ">" : "");
    if (remote_ == nullptr) throw std::runtime_error("no such embedded load: " + name);
    if (name == "kind-command") return commands(created("rows:free"));
    if (name == "quota-command") return commands(with_quota(created("rows:limited")));
    if (name == "two-commands") return two_commands();
    if (name == "message") return messages();
    if (name == "hashed-call" || name == "tenant-call") return calls(name == "tenant-call");
    if (name == "create") return creations();
    if (name == "put") return puts();
    if (name == "watched-put") return [this](size_t count) { return events_of_puts(count); };
    if (name == "put-after-watch") {
      events_of_puts(shape_.keys);
      return puts();
    }
    if (name == "http-put") return over_http("PUT", "/kv/v1/", value_);
    if (name == "http-get") return over_http("GET", "/kv/v1/", {});
    if (name == "http-list") return over_http("GET", "/kv/v1?limit=1&from=", {});
    throw std::runtime_error("no such load: " + name);
  }

  [[nodiscard]] load repeated(request_starter start, request_launcher launch = {}) const {
    return [this, start = std::move(start), launch = std::move(launch)](size_t count) {
      run_requests(count, shape_.in_flight, std::cref(start), launch);
      return count;
    };
  }

  /// Out of order, but any `keys` successive calls return every key.
  size_t next_key() { return visits_++ * 7919 % shape_.keys; }

  shared_bytes next_command(const char* verb = "") {
    return shared_bytes(verb + key_name(next_key()) + value_);
  }

  [[nodiscard]] session new_session() const { return value_of(session::open(plain_).get()); }

  [[nodiscard]] group created(const std::string& name) const {
    require(remote_->create_group(name).get());
    return plain_.sibling(name);
  }

  /// No load reaches these limits.
  [[nodiscard]] group with_quota(group limited) const {
    constexpr auto tib = std::uint64_t{1} << 40U;
    require(remote_->set_quota(limited.name(), {.size_max = tib, .write_rate_max = tib}).get());
    return limited;
  }

  load commands(const group& to, const char* verb = "") {
    return repeated([this, to, verb](size_t /*number*/, request_done done) {
      to.propose(next_command(verb), {.timeout = timeout}, ending(std::move(done)));
    });
  }

  load in_sessions() {
    constexpr size_t callers_each = 32;
    std::vector<session> all;
    while (all.size() * callers_each < shape_.in_flight) all.push_back(new_session());
    return repeated(with_callers(shape_.in_flight, [this, all](size_t caller, request_done done) {
      all[caller / callers_each].propose(next_command(), {.timeout = timeout},
                                         ending(std::move(done)));
    }));
  }

  /// One actor sends all requests of a turn.
  load through(const group_actor_handle& to) {
    const auto start = [this, to](size_t /*number*/, const request_done& done) {
      actor_->request(to, 2 * timeout, group_command{next_command(), {.timeout = timeout}})
          .then([done](const response& /*r*/) { done({}); },
                [done](const caf::error& why) { done(failure_of(why)); });
    };
    return repeated(start, [this](const std::function<void()>& begin) {
      callers_system().spawn([this, begin](caf::event_based_actor* self) {
        actor_ = self;
        begin();
      });
    });
  }

  /// 10% of the requests are writes. Every key must have a value already.
  load reads(const char* verb) {
    return repeated([this, verb](size_t number, request_done done) {
      if (number % 10 == 0) {
        return plain_.propose(next_command(), {.timeout = timeout}, ending(std::move(done)));
      }
      plain_.query(shared_bytes(verb + key_name(next_key())), {.timeout = timeout},
                   [this, done = std::move(done)](const result& r) {
                     if (!r) return done(r.error());
                     done(r->data.view().size() == shape_.bytes ? error{} : failure("wrong value"));
                   });
    });
  }

  /// What a client would send in place of a message.
  load two_commands() {
    const auto first = created("rows:sender");
    const auto second = created(rows::receiver);
    return repeated([this, first, second](size_t /*number*/, const request_done& done) {
      const auto text = next_command();
      first.propose(text, {.timeout = timeout}, [second, text, done](const result& r) {
        if (!r) return done(r.error());
        second.propose(text, {.timeout = timeout}, ending(done));
      });
    });
  }

  /// Waits for the receiver after every 4 MiB, because a sender with a full queue rejects commands.
  load messages() {
    const auto to = created(rows::receiver);
    return [this, to, send = commands(created("rows:sender"), ">")](size_t count) {
      const auto burst = (size_t{4} << 20U) / shape_.bytes;
      for (size_t sent = 0; sent < count; sent += burst) {
        messages_ += send(std::min(burst, count - sent));
        response counted;
        do {
          counted = value_of(to.query("", {.timeout = timeout, .after = counted.index}).get());
        } while (counted.data.view() != std::to_string(messages_));
      }
      return count;
    };
  }

  /// Both apps get the same calls for each group, because that decides the size of batches.
  load calls(bool has_tenants) {
    for (std::uint32_t shard = 0; has_tenants && shard < shards; ++shard) {
      require(remote_->create_group(std::format("tenants:{}", shard)).get());
    }
    std::vector<ref<box>> boxes;
    for (size_t key = 0; key < shape_.keys; ++key) {
      const auto shard = durable::shard_of("box", std::to_string(key), shards, "/");
      boxes.emplace_back(*remote_, has_tenants ? "tenants" : "hashed",
                         std::format("{}/{}", has_tenants ? shard : key, key));
    }
    return repeated([this, boxes, message = keep{value_}](size_t /*number*/, request_done done) {
      boxes[next_key()].call(message, {.timeout = timeout}, ending(std::move(done)));
    });
  }

  load creations() {
    return repeated([this](size_t /*number*/, request_done done) {
      remote_->create_group(std::format("rows:{}", visits_++), timeout, std::move(done));
    });
  }

  load puts() {
    return repeated([this, store = plain_.sibling("kv")](size_t /*number*/, request_done done) {
      store.propose(shared_bytes(kv::encode(kv::put{key_name(next_key()), value_, {}})),
                    {.timeout = timeout}, ending(std::move(done)));
    });
  }

  /// Each key has a watcher. Returns how many events they have 1 s after the last put.
  size_t events_of_puts(size_t count) {
    const kv_client store(*remote_);
    const auto from = value_of(store.current_cursor().get());
    std::atomic<size_t> events = 0;
    std::promise<void> complete;
    const auto completed = complete.get_future();
    const auto count_event = [&](const outcome<kv::event>& event, const cursor& /*at*/) {
      if (event && ++events == count) complete.set_value();
    };
    std::vector<subscription> watches;
    watches.reserve(shape_.keys);
    for (size_t key = 0; key < shape_.keys; ++key) {
      watches.push_back(store.watch_key(key_name(key), from, count_event));
    }
    puts()(count);
    completed.wait_for(std::chrono::seconds{1});
    return events;
  }

  load over_http(std::string_view method, const std::string& before_key, std::string_view body) {
    std::vector<std::string> texts;
    for (size_t key = 0; key < shape_.keys; ++key) {
      auto& text = texts.emplace_back(http_request(method, before_key + key_name(key), body));
      text.insert(text.find('\n') + 1, authorization_);
    }
    links_.clear();
    while (links_.size() < shape_.in_flight) links_.emplace_back(connect_to(io_, http_address_));
    const auto start = [this, texts](size_t caller, request_done done) {
      links_[caller].ask(texts[next_key()], [done = std::move(done)](const std::string& status) {
        done(status.empty() ? error{} : failure("HTTP request failed: " + status));
      });
    };
    return repeated(with_callers(shape_.in_flight, start), [this](const auto& begin) {
      begin();
      io_.restart();
      io_.run();
    });
  }

  const group plain_;
  client* const remote_;
  const std::string http_address_;
  const std::string authorization_;
  load_shape shape_;
  std::string value_;
  std::atomic<size_t> visits_ = 0;
  size_t messages_ = 0;
  caf::event_based_actor* actor_ = nullptr;
  asio::io_context io_{1};
  std::deque<http_link> links_;
};

std::shared_ptr<processor> make_rows(const std::string& name) {
  return std::make_shared<rows>(name);
}

int run_server(int argc, char** argv) {
  server program{without_nacos};
  program.add(make_rows("plain")).add_kind("rows", make_rows);
  program.add(app("hashed").actors<box>().shards(shards));
  program.add(app("tenants").actors<box>().shard_per_tenant());
  return program.run(argc, argv);
}

/// A node with a lower priority can win the first election, and then leads for some seconds.
void await_leadership(node& own, const std::string& name) {
  constexpr int attempts_max = 600;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    const auto reported = std::make_shared<std::promise<node_status>>();
    auto status = reported->get_future();
    own.status_of(name, [reported](node_status now) { reported->set_value(std::move(now)); });
    if (status.get().groups.at(0).core.soft.role == raft::role::leader) return;
    own.transfer(name, "1", [](const error& /*why*/) {});
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
  throw std::runtime_error("node 1 does not become the leader of " + name);
}

[[noreturn]] void embed(const std::string& directory) {
  const auto add = [](node& to) {
    require(to.add(make_rows("plain")));
    using actor = processor_actor<>;
    return add_actor<actor>(to, "typed", [](actor::pointer self, const replica& own) {
      return own.behavior(self, make_rows("typed"));
    });
  };
  const nodes cluster(directory, 3, add, node_options{}.level_max, /*first_leads=*/true);
  for (const auto* name : {"plain", "typed"}) await_leadership(cluster.at(0), name);
  loads(cluster.at(0).group("plain"), nullptr, {}, {}).serve();
}

[[noreturn]] void connect(const std::string& peer_address, const std::string& http_address) {
  const char* const token = std::getenv("TROUPE_TOKEN");
  client_options options;
  options.endpoints = {peer_address};
  if (token != nullptr) options.password = token;
  const auto remote = client::connect(options).value();
  loads(remote->group("plain"), remote.get(), http_address, options.password).serve();
}

}  // namespace
}  // namespace troupe::bench

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): ends the benchmark
  const std::vector<std::string> words(argv + 1, argv + argc);
  if (!words.empty() && words[0] == "serve") return troupe::bench::run_server(argc - 1, argv + 1);
  spdlog::set_default_logger(spdlog::stderr_logger_mt("bench"));
  spdlog::set_level(spdlog::level::err);
  if (words.size() == 2 && words[0] == "embed") troupe::bench::embed(words[1]);
  if (words.size() == 3 && words[0] == "connect") troupe::bench::connect(words[1], words[2]);
  std::cerr << "usage: troupe-bench-interfaces serve FLAG... | embed DIRECTORY | "
               "connect PEER_ADDRESS HTTP_ADDRESS\n";
  return 2;
}
