// router: finds the handler for a method and path. Knows nothing of what handlers do.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "http/wire/exchange.hpp"

namespace troupe::http {

class request_counts;

/// `captured` holds what the pattern's braces matched, percent-decoded.
using handler = std::function<void(const exchange_ptr&, std::string captured)>;

/// Calls `pass`, at once or later on the connection's strand, or answers itself.
using gate = std::function<void(const exchange_ptr&, std::function<void()> pass)>;

class router {
 public:
  /// Stands before every handler from now on; before any request comes.
  void set_gate(gate g) { gate_ = std::move(g); }

  /// Patterns: "/a/b" is that path; "/a/{x}/b" matches one segment; "/a/{x...}" matches all that
  /// follows, also nothing. At most one pair of braces. HEAD is answered by GET's handler.
  /// `own_gate` replaces the router's gate for this route.
  void add(std::string method, std::string pattern, handler handle, gate own_gate = {});

  /// Answers are counted there by route. After the last route was added, before any request comes.
  void count_in(std::shared_ptr<request_counts> counts);

  /// The handler of a route that was added with exactly this pattern; empty: there is none.
  [[nodiscard]] handler find(std::string_view method, std::string_view pattern) const;

  /// Method and pattern of each handler, the names in braces left out.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> patterns() const;

  /// Calls the handler, once the gate lets the request pass, or answers: 404 and 405 as JSON; under
  /// /nacos as Nacos does.
  void route(const exchange_ptr& call) const;

 private:
  struct entry {
    std::string method;
    std::string before;  ///< of the pattern, up to the braces
    std::string after;   ///< behind the braces
    bool captures = false;
    bool tail = false;
    handler handle;
    gate own_gate;
    route_tally* tally = nullptr;

    [[nodiscard]] bool matches(std::string_view path, std::string_view& captured) const;
  };
  struct path_hash : std::hash<std::string_view> {
    using is_transparent = void;
  };
  /// Indexes into `entries_`, ascending: the first route that matches wins.
  using candidates = std::vector<std::size_t>;

  std::vector<entry> entries_;
  candidates capturing_;  ///< the routes with braces
  /// For each pattern without braces, all routes that match it.
  std::unordered_map<std::string, candidates, path_hash, std::equal_to<>> by_path_;
  gate gate_;
  std::shared_ptr<request_counts> counts_;  ///< owns the tallies; null: nothing is counted
  route_tally* unknown_tally_ = nullptr;
};

}  // namespace troupe::http
