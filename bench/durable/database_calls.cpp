// Implements call_database() of scenarios.hpp. bench/comparison/databases.py sets the servers up.
#include <algorithm>
#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>
#include <cstdlib>
#include <utility>

#include "bench/durable/connections.hpp"

namespace troupe::bench {
namespace {

using namespace std::string_literals;

/// Sends `request`, and returns all bytes up to `end`.
std::string exchange(tcp::socket& socket, const std::string& request, const std::string& end) {
  asio::write(socket, asio::buffer(request));
  std::string response;
  asio::read_until(socket, asio::dynamic_buffer(response), end);
  return response;
}

/// A Lua script increments the counter. WAITAOF waits until the primary and a replica have synced.
struct valkey {
  std::string script_hash;
  std::size_t batch = 0;

  static std::string command(std::initializer_list<std::string_view> words) {
    auto text = "*" + std::to_string(words.size()) + "\r\n";
    for (const auto word : words) {
      text.append("$").append(std::to_string(word.size())).append("\r\n").append(word) += "\r\n";
    }
    return text;
  }
  void greet(tcp::socket& socket) {
    const auto load = command({"SCRIPT", "LOAD", "return server.call('INCRBY', KEYS[1], ARGV[1])"});
    script_hash = exchange(socket, load + command({"PING"}), "PONG\r\n").substr(5, 40);
  }
  [[nodiscard]] std::string increment(const std::string& key) const {
    return command({"EVALSHA", script_hash, "1", key, "1"});
  }
  static std::string wait_for_sync() { return command({"WAITAOF", "1", "1", "0"}); }
  [[nodiscard]] std::string request(const std::string& key) const {
    return increment(key) + wait_for_sync();
  }
  static bool is_whole(const std::string& response, std::size_t numbers = 1) {
    return std::cmp_equal(std::ranges::count(response, '\n'), numbers + 3) ||
           response.find('-') != std::string::npos;
  }
  static bool is_synced(const std::string& response) {
    return response.ends_with(":1\r\n:1\r\n") || response.ends_with(":1\r\n:2\r\n");
  }
  static std::optional<std::uint64_t> counter_in(const std::string& response) {
    if (!response.starts_with(':') || !is_synced(response)) return std::nullopt;
    return std::stoull(response.substr(1));
  }
};

/// A prepared statement calls a stored function.
struct postgres {
  /// Every message here is shorter than 256 bytes.
  static std::string sized(const std::string& body) {
    return "\0\0\0"s + static_cast<char>(body.size() + 4) + body;
  }
  static inline const std::string ready = "Z" + sized("I"), sync = "S" + sized("");

  /// The call of a spare row makes the new server process compile the function.
  static void greet(tcp::socket& socket) {
    exchange(socket, sized("\0\3\0\0user\0postgres\0\0"s), ready);
    exchange(socket, "P" + sized("s\0select add($1, 1)\0\0\0"s) + request("-1"), ready);
  }
  static std::string request(const std::string& key) {
    const auto bind = "\0s\0\0\0\0\1\0\0\0"s + static_cast<char>(key.size()) + key + "\0\0"s;
    return "B" + sized(bind) + "E" + sized("\0\0\0\0\0"s) + sync;
  }
  static bool is_whole(const std::string& response) { return response.ends_with(ready); }
  /// Expects BindComplete, a row with one column, and CommandComplete without a warning.
  static std::optional<std::uint64_t> counter_in(const std::string& response) {
    static const auto first = "2" + sized("") + "D", last = "C" + sized("SELECT 1\0"s) + ready;
    if (!response.starts_with(first) || !response.ends_with(last)) return std::nullopt;
    std::size_t digits = 0;
    const auto counter = std::stoull(response.substr(16), &digits);
    return 16 + digits + last.size() == response.size() ? std::optional(counter) : std::nullopt;
  }
};

template <class Protocol>
struct database_caller {
  tcp::socket socket;
  const Protocol& protocol;
  closed_loop& loop;
  std::size_t number = 0;
  std::string response{};
  std::array<char, 256> buffer{};

  void send_next() {
    const auto key = loop.begin(number);
    if (!key) return;
    asio::write(socket, asio::buffer(protocol.request(std::to_string(*key))));
    response.clear();
    read();
  }
  void read() {
    socket.async_read_some(asio::buffer(buffer), [this](auto failed, std::size_t bytes) {
      if (failed) return loop.fail(failed.message());
      if (!Protocol::is_whole(response.append(buffer.data(), bytes))) return read();
      const auto counter = Protocol::counter_in(response);
      std::ranges::replace(response, '\0', ' ');
      counter ? loop.complete(number, *counter) : loop.fail("unexpected response: " + response);
      send_next();
    });
  }
};

/// Sends a command for each client of its batch, and then one WAITAOF for all of them.
///
/// A replica reports its sync only when it is asked again, or after a second. A few connections do
/// not ask often enough, so a WAIT comes first.
struct valkey_pipeline {
  tcp::socket socket;
  const valkey& protocol;
  closed_loop& loop;
  std::size_t number = 0;
  std::vector<std::size_t> clients{};
  std::string response{};
  std::array<char, 4'096> buffer{};

  void send_next() {
    std::string request;
    clients.clear();
    for (auto client = number * protocol.batch; client < (number + 1) * protocol.batch; ++client) {
      const auto key = loop.begin(client);
      if (!key) continue;
      request += protocol.increment(std::to_string(*key));
      clients.push_back(client);
    }
    if (clients.empty()) return;
    request += valkey::command({"WAIT", "1", "0"}) + valkey::wait_for_sync();
    asio::write(socket, asio::buffer(request));
    response.clear();
    read();
  }
  void read() {
    socket.async_read_some(asio::buffer(buffer), [this](auto failed, std::size_t bytes) {
      if (failed) return loop.fail(failed.message());
      response.append(buffer.data(), bytes);
      if (!valkey::is_whole(response, clients.size() + 1)) return read();
      if (!valkey::is_synced(response) || response.find('-') != std::string::npos) {
        return loop.fail("unexpected response: " + response);
      }
      std::size_t at = 0;
      for (const auto client : clients) {
        loop.complete(client, std::strtoull(&response[at + 1], nullptr, 10));
        at = response.find('\n', at) + 1;
      }
      send_next();
    });
  }
};

template <class Protocol>
measurements call_with(const call_settings& settings) {
  Protocol protocol;
  return run_callers<database_caller<Protocol>>(settings, protocol,
                                                [&](auto& socket) { protocol.greet(socket); });
}

}  // namespace

measurements call_database(const call_settings& settings) {
  if (settings.batch > 0) {
    if (settings.operation != "valkey") throw std::runtime_error("--batch needs call or valkey");
    valkey protocol{.script_hash = {}, .batch = settings.batch};
    return run_callers<valkey_pipeline>(settings, protocol,
                                        [&](auto& socket) { protocol.greet(socket); });
  }
  return (settings.operation == "valkey" ? call_with<valkey> : call_with<postgres>)(settings);
}

}  // namespace troupe::bench
