// troupe_simulate_copies: a seeded simulation of ephemeral instance sync. Nodes crash, freeze and
// restart, links fail in one or both directions, clocks differ, and clients arrive, leave and move.
// Prints the replay command for a failing seed. Options: --seeds A..B; --trace prints the events.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>

#include "tests/nacos/copies/ordering_run.hpp"
#include "tests/nacos/copies/world.hpp"
#include "tests/simulation/chance.hpp"

namespace {

using namespace copies_world;
using troupe::simulation::chance;

constexpr std::uint64_t grace_ms = 30 * second;
constexpr std::uint64_t tick_ms = 200;
/// The longest fault or client move in gentle runs, where lists must never shrink.
constexpr std::uint32_t short_fault_ms = 12'000;
/// In gentle runs, the next fault waits until all nodes have recovered from the last.
constexpr std::uint64_t pause_ms = 8 * second;
/// A lost request has to time out first.
constexpr std::uint64_t relinking_ms = 6 * second;

struct client {
  std::string ip;
  bool beats = false;
  bool lives = false;
  std::size_t home = 0;        ///< the node it is connected to, if any
  std::uint64_t home_run = 0;  ///< of that node
  bool is_connected = false;
  std::uint64_t acts_ms = 0;  ///< when it next registers or sends a heartbeat
  std::uint32_t version = 0;
  std::string connection{};  ///< the name of its latest connection
};

/// One simulation, fully determined by its seed.
class run {
 public:
  run(std::uint64_t seed, bool traces)
      : random_(seed),
        traces_(traces),
        is_gentle_(random_.one_in(2)),
        nodes_(2 + random_.below(4)),
        world_(nodes_, grace_ms, tick_ms),
        runs_(nodes_, 1),
        faulty_until_(nodes_, 0) {
    world_.set_delay(random_.one_in(3) ? 1 + random_.below(200) : 1);
    const auto clients = 1 + random_.below(12);
    for (std::uint32_t i = 0; i < clients; ++i) {
      clients_.push_back({"10.0.0." + std::to_string(100 + i), random_.one_in(3)});
    }
  }

  /// Returns the violation, or an empty string.
  std::string check() {
    const auto end = world_.now_ms() + 60 * second;
    while (world_.now_ms() < end) {
      if (random_.one_in(4)) inject_fault();
      live();
      step();
      if (!wrong_.empty()) return wrong_;
    }
    calm_down();
    return compare();
  }

 private:
  void trace(const std::string& what) {
    if (traces_) std::printf("%8.1f s  %s\n", seconds(), what.c_str());
  }
  [[nodiscard]] double seconds() const {
    return static_cast<double>(world_.now_ms() - 1'000'000) / second;
  }

  void step() {
    world_.run_for(100 + random_.below(900));
    heal();
    if (const auto n = steps_++ % nodes_; takes_clients(n)) world_.save(n);
    if (is_gentle_) look_for_gaps();
    if (traces_) trace_lists();
  }
  void trace_lists() {
    for (std::size_t n = 0; n < nodes_; ++n) {
      const auto shown = world_.is_up(n) ? world_.list(n) : "";
      if (std::exchange(traced_[n], shown) != shown) trace(std::to_string(n) + ": " + shown);
    }
  }
  /// A node that has listed a client must list it until the client ends. This also holds across a
  /// restart if every node listed the client.
  void look_for_gaps() {
    for (std::size_t n = 0; n < nodes_; ++n) {
      if (!world_.is_ready(n)) continue;
      const auto shown = world_.ips(n);
      auto& seen = seen_[n];
      if (std::exchange(seen.run, runs_[n]) != runs_[n]) {
        for (const auto& other : seen_) {
          std::erase_if(seen.ips, [&](const auto& ip) { return !other.ips.contains(ip); });
        }
      }
      for (const auto& c : clients_) {
        if (!c.lives) {
          seen.ips.erase(c.ip);
        } else if (shown.contains(c.ip)) {
          // After a connection closes, a node may drop an instance that no peer has yet.
          if (c.is_connected) seen.ips.insert(c.ip);
        } else if (seen.ips.contains(c.ip) && wrong_.empty()) {
          char when[32];
          std::snprintf(when, sizeof when, "%.1f", seconds());
          wrong_ = "node " + std::to_string(n) + " has lost " + c.ip + " after " + when + " s";
        }
      }
    }
  }

  // ---- faults
  void inject_fault() {
    const auto n = random_.below(nodes_);
    const auto until =
        world_.now_ms() + (is_gentle_ ? random_.below(short_fault_ms) : random_.below(100'000));
    // Gentle runs have one fault at a time.
    if (faulty_until_[n] != 0 || (is_gentle_ && has_fault())) return;
    if (is_gentle_ && world_.now_ms() < calm_since_ms_ + pause_ms) return;
    faulty_until_[n] = until;
    switch (random_.below(5)) {
      case 0:
        trace("kill " + std::to_string(n));
        world_.kill(n);
        break;
      case 1:
        trace("freeze " + std::to_string(n));
        world_.freeze(n);
        break;
      case 2:
        trace("isolate " + std::to_string(n));
        world_.cut_off(n);
        links_whole_ms_ = until + relinking_ms;
        break;
      case 3: {
        const auto other = (n + 1 + random_.below(nodes_ - 1)) % nodes_;
        trace("cut " + std::to_string(n) + " > " + std::to_string(other));
        world_.cut(n, other);
        links_whole_ms_ = until + relinking_ms;
        break;
      }
      default:
        trace("stop " + std::to_string(n));
        world_.stop_in_order(n);
    }
  }
  [[nodiscard]] bool has_fault() const {
    return std::any_of(faulty_until_.begin(), faulty_until_.end(),
                       [](auto until) { return until != 0; });
  }
  void heal() {
    for (std::size_t n = 0; n < nodes_; ++n) {
      if (faulty_until_[n] == 0 || faulty_until_[n] > world_.now_ms()) continue;
      end_trouble(n);
    }
  }
  void end_trouble(std::size_t n) {
    trace("heal " + std::to_string(n));
    faulty_until_[n] = 0;
    calm_since_ms_ = world_.now_ms();
    if (world_.is_frozen(n)) world_.go_on(n);
    for (std::size_t other = 0; other < nodes_; ++other) {
      world_.mend(n, other);
      world_.mend(other, n);
    }
    if (world_.is_up(n) && !world_.shared(n).is_leaving()) return;
    if (world_.is_up(n)) world_.kill(n);
    ++runs_[n];
    world_.set_clock(n, random_.one_in(3) ? static_cast<std::int64_t>(random_.below(100)) : 0);
    world_.start(n);
  }

  // ---- clients
  [[nodiscard]] bool takes_clients(std::size_t n) const {
    return world_.is_up(n) && !world_.is_frozen(n);
  }
  /// A random node that accepts clients, or nodes_ if there is none.
  std::size_t any_node() {
    const auto first = random_.below(nodes_);
    for (std::size_t i = 0; i < nodes_; ++i) {
      const auto n = (first + i) % nodes_;
      if (takes_clients(n) && !world_.shared(n).is_leaving()) return n;
    }
    return nodes_;
  }
  void live() {
    for (auto& c : clients_) {
      if (!c.lives) {
        // A returning client would look missing on nodes that learn late that it had left.
        if (random_.one_in(20) && !(is_gentle_ && c.version > 0)) begin(c);
      } else if (random_.one_in(60)) {
        end(c);
      } else if (c.beats) {
        beat(c);
      } else {
        stay_connected(c);
      }
    }
  }
  void begin(client& c) {
    c.lives = true;
    c.is_connected = false;
    c.acts_ms = world_.now_ms();
    ++c.version;
    trace("client " + c.ip + " starts");
  }
  void end(client& c) {
    c.lives = false;
    for (auto& seen : seen_) seen.ips.erase(c.ip);
    trace("client " + c.ip + " ends");
    if (c.beats) {
      if (random_.one_in(2)) return;  // without deregistering
      const auto n = any_node();
      if (n == nodes_) return;
      world_.shared(n).deregister(
          {orders, c.ip + ":80"},
          [this, n, ip = c.ip] { return world_.own(n).withdraw(orders, ip, 80); },
          [](bool, bool) {});
    } else if (c.is_connected) {
      leave_home(c);
    }
  }
  /// Like closing a TCP connection: the node notices as soon as it can.
  void leave_home(client& c) {
    c.is_connected = false;
    if (!world_.is_up(c.home) || c.home_run != runs_[c.home]) return;
    // The node may notice before the client has registered elsewhere.
    for (auto& seen : seen_) seen.ips.erase(c.ip);
    if (!world_.is_frozen(c.home) && random_.one_in(2)) {
      world_.disconnect(c.home, c.connection);
    } else {
      lost_.push_back({c.home, c.home_run, c.connection, world_.now_ms() + random_.below(25'000)});
    }
  }
  void notice_lost() {
    std::erase_if(lost_, [&](const auto& l) {
      if (l.at_ms > world_.now_ms()) return false;
      if (runs_[l.node] != l.run || !world_.is_up(l.node)) return true;
      if (world_.is_frozen(l.node)) return false;
      // Over a broken link no node can know that the client has registered elsewhere.
      if (world_.now_ms() < links_whole_ms_) {
        for (auto& seen : seen_) seen.ips.erase(l.name.substr(0, l.name.find('/')));
      }
      world_.disconnect(l.node, l.name);
      return true;
    });
  }
  void stay_connected(client& c) {
    notice_lost();
    const bool has_home = c.is_connected && c.home_run == runs_[c.home] && takes_clients(c.home);
    if (has_home && (is_gentle_ || !random_.one_in(100))) return;
    if (c.is_connected) {
      leave_home(c);
      c.acts_ms = world_.now_ms() + random_.below(short_fault_ms);
      trace("client " + c.ip + " has lost node " + std::to_string(c.home));
      return;
    }
    if (world_.now_ms() < c.acts_ms) return;
    const auto n = any_node();
    if (n == nodes_) return;
    c.home = n;
    c.connection = c.ip + '/' + std::to_string(world_.now_ms());
    c.home_run = runs_[n];
    c.is_connected = true;
    naming::host h = host_of(c);
    world_.own(n).publish(c.connection, orders, {h});
    trace("client " + c.ip + " registers at " + std::to_string(n));
  }
  /// A heartbeat carries no metadata, so a client that restarts with new metadata while its node is
  /// partitioned may be taken over with the old metadata.
  static std::string says(const client& c) { return c.beats ? "beats" : std::to_string(c.version); }
  static naming::host host_of(const client& c) {
    naming::host h;
    h.ip = c.ip;
    h.port = 80;
    h.cluster = "DEFAULT";
    h.metadata["says"] = says(c);
    return h;
  }
  void beat(client& c) {
    if (world_.now_ms() < c.acts_ms) return;
    const auto n = any_node();
    if (n == nodes_) return;
    c.acts_ms = world_.now_ms() + 5 * second;
    const bool is_first = !c.is_connected;
    c.is_connected = true;
    if (!is_first && world_.own(n).beat(orders, c.ip, 80).outcome == naming::beat_outcome::alive) {
      return;
    }
    trace("client " + c.ip + " registers at " + std::to_string(n) + ", with heartbeats");
    world_.own(n).enroll(orders, host_of(c));
  }

  // ---- final check
  void calm_down() {
    trace("calm");
    for (std::size_t n = 0; n < nodes_; ++n) {
      if (faulty_until_[n] != 0) end_trouble(n);
    }
    world_.mend_all();
    // Long enough for unreachable owners and clients without heartbeats to expire.
    const auto end = world_.now_ms() + 3 * grace_ms + 40 * second;
    while (world_.now_ms() < end || !is_settled()) {
      for (auto& c : clients_) {
        if (!c.lives) continue;
        if (c.beats) {
          beat(c);
        } else if (world_.now_ms() < end || !c.is_connected) {
          stay_connected(c);
        }
      }
      notice_lost();
      world_.run_for(second);
      if (traces_) trace_lists();
    }
    world_.run_for(3 * second);
  }
  [[nodiscard]] bool is_settled() const {
    return lost_.empty() && std::all_of(clients_.begin(), clients_.end(),
                                        [](const auto& c) { return !c.lives || c.is_connected; });
  }
  std::string compare() {
    std::string wanted;
    for (const auto& c : clients_) {
      if (c.lives) wanted += (wanted.empty() ? "" : " ") + c.ip + '=' + says(c);
    }
    for (std::size_t n = 0; n < nodes_; ++n) {
      const auto shown = world_.list(n);
      if (shown != wanted) {
        std::string why = "node " + std::to_string(n);
        return why.append(" shows '").append(shown).append("' instead of '").append(wanted) + "'";
      }
    }
    return {};
  }

  struct shown_here {
    std::uint64_t run = 0;
    std::set<std::string> ips;
  };
  struct lost_connection {
    std::size_t node = 0;
    std::uint64_t run = 0;
    std::string name;
    std::uint64_t at_ms = 0;
  };

  chance random_;
  const bool traces_;
  const bool is_gentle_;
  const std::size_t nodes_;
  world world_;
  std::vector<std::uint64_t> runs_;
  std::vector<std::uint64_t> faulty_until_;
  std::uint64_t calm_since_ms_ = 0;
  std::uint64_t links_whole_ms_ = 0;
  std::size_t steps_ = 0;
  std::vector<client> clients_;
  std::vector<lost_connection> lost_;
  std::vector<shown_here> seen_ = std::vector<shown_here>(nodes_);
  std::vector<std::string> traced_ = std::vector<std::string>(nodes_);
  std::string wrong_;
};

std::uint64_t number(const char* text, const char** end) {
  char* stopped = nullptr;
  const auto value = std::strtoull(text, &stopped, 10);
  *end = stopped;
  return value;
}

}  // namespace

int main(int argc, char** argv) {
  std::uint64_t first = 1;
  std::uint64_t last = 1'000;
  bool traces = false;
  for (int i = 1; i < argc; ++i) {
    if (std::strcmp(argv[i], "--trace") == 0) {
      traces = true;
    } else if (std::strcmp(argv[i], "--seeds") == 0 && i + 1 < argc) {
      const char* rest = nullptr;
      first = last = number(argv[++i], &rest);
      if (std::strncmp(rest, "..", 2) == 0) last = number(rest + 2, &rest);
    } else {
      std::fprintf(stderr, "troupe_simulate_copies [--seeds A..B] [--trace]\n");
      return 2;
    }
  }
  const auto began = std::chrono::steady_clock::now();
  std::uint64_t failed = 0;
  constexpr std::uint64_t explained_max = 10;
  for (auto seed = first; seed <= last; ++seed) {
    auto wrong = run(seed, traces).check();
    if (wrong.empty()) wrong = ordering_run(seed, traces).check();
    if (wrong.empty()) continue;
    if (++failed > explained_max) continue;
    std::printf("seed %llu: %s\n  %s --seeds %llu --trace\n", static_cast<unsigned long long>(seed),
                wrong.c_str(), argv[0], static_cast<unsigned long long>(seed));
  }
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - began;
  std::printf("%llu seeds, %llu failed, %.1f s\n",
              static_cast<unsigned long long>(last) - first + 1,
              static_cast<unsigned long long>(failed), took.count());
  return failed == 0 ? 0 : 1;
}
