// ordering_run: the part of troupe_simulate_copies that checks that the later acknowledged request
// wins. One client registers and deregisters addresses at random nodes, whose clocks are up to an
// hour apart. nacos/behaviour#order-of-requests.
#pragma once

#include <cstdio>
#include <map>
#include <string>

#include "tests/nacos/copies/world.hpp"
#include "tests/simulation/chance.hpp"

namespace copies_world {

class ordering_run {
 public:
  ordering_run(std::uint64_t seed, bool traces)
      : random_(seed),
        traces_(traces),
        has_faults_(random_.one_in(2)),
        delay_ms_(1 + random_.below(has_faults_ && random_.one_in(2) ? 1'200 : 200)),
        world_(2 + random_.below(4), 60 * second, 200) {
    world_.set_delay(delay_ms_);
    for (std::size_t n = 0; n < world_.size(); ++n) {
      world_.kill(n);
      world_.set_clock(n, random_.below(3'600'000));
      world_.start(n);
    }
    world_.run_for(8 * second);
  }

  /// Returns the violation, or an empty string.
  std::string check() {
    for (int i = 0; i < 24; ++i) {
      if (has_faults_ && random_.one_in(4)) change_faults();
      if (!request(std::to_string(i))) return "a deregistration got no response";
      if (has_faults_ || !random_.one_in(3)) continue;
      const auto n = any_node();
      if (!world_.catch_up(n)) return "a catch-up failed without a fault";
      if (auto wrong = compare(n); !wrong.empty()) return "after a catch-up, " + wrong;
    }
    heal();
    world_.set_delay(1);
    world_.run_for(12 * second);
    for (std::size_t n = 0; n < world_.size(); ++n) {
      if (auto wrong = compare(n); !wrong.empty()) return "in the end, " + wrong;
    }
    return {};
  }

 private:
  void trace(const std::string& what) const {
    if (traces_) std::printf("%s ms  %s\n", std::to_string(world_.now_ms()).c_str(), what.c_str());
  }

  std::size_t any_node() {
    const std::size_t n = random_.below(world_.size());
    return world_.is_frozen(n) ? (n + 1) % world_.size() : n;
  }

  bool request(const std::string& version) {
    const auto ip = "10.0.0." + std::to_string(random_.below(4));
    const bool registers = random_.one_in(2);
    // These are ordered by the shared time, which is exact to the delay of a link.
    if (has_faults_ || (registers && wanted_.contains(ip))) world_.run_for(delay_ms_ + 1);
    const auto n = any_node();
    trace((registers ? "register " : "deregister ") + ip + " at " + std::to_string(n));
    if (!registers) {
      wanted_.erase(ip);
      return world_.withdraw(n, ip);
    }
    wanted_[ip] = version;
    world_.enroll(n, ip, version);
    return true;
  }

  void heal() {
    trace("heal");
    world_.mend_all();
    for (std::size_t n = 0; n < world_.size(); ++n) world_.go_on(n);
  }

  void change_faults() {
    heal();
    const auto n = any_node();
    if (random_.one_in(3)) {
      trace("freeze " + std::to_string(n));
      world_.freeze(n);
    } else if (random_.one_in(2)) {
      trace("isolate " + std::to_string(n));
      world_.cut_off(n);
    } else {
      const auto other = any_node();
      trace("cut " + std::to_string(n) + " > " + std::to_string(other));
      world_.cut(n, other);
    }
  }

  [[nodiscard]] std::string compare(std::size_t n) const {
    std::string wanted;
    for (const auto& [ip, version] : wanted_) {
      wanted.append(wanted.empty() ? "" : " ").append(ip).append("=").append(version);
    }
    if (world_.list(n) == wanted) return {};
    return "node " + std::to_string(n) + " shows '" + world_.list(n) +
           "', but the last requests give '" + wanted + "'";
  }

  troupe::simulation::chance random_;
  const bool traces_;
  const bool has_faults_;
  const std::uint64_t delay_ms_;
  world world_;
  std::map<std::string, std::string> wanted_;  ///< the version of each registered address
};

}  // namespace copies_world
