// name_lookup: resolves host names with a timeout and caches the results. Independent of what the
// addresses are used for.
//
// The system resolver blocks, for 30 s if a name server does not respond, and cannot be cancelled.
// So lookups run on their own threads, one per pending name, and the destructor does not wait for
// them. Each component that connects has its own name_lookup, so none waits for another's names. IP
// addresses bypass all of this.
//
// Thread-safe. Bounds: names_max cached names and jobs_max pending lookups; beyond that it returns
// the last known result, or `overloaded`.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace troupe::actors {

/// A host's addresses, or the reason why it has none.
struct host_addresses {
  std::vector<boost::asio::ip::address> found;  ///< empty on failure
  std::string why;                              ///< "Host not found"
  bool overloaded = false;                      ///< no lookup was made
  bool may_pass = false;                        ///< a temporary DNS failure
};

/// Blocks in the system resolver, unless `host` is an IP address.
host_addresses look_up(const std::string& host);

struct name_lookup_options {
  std::size_t threads = 16;
  std::size_t jobs_max = 256;
  std::size_t names_max = 20'000;
  std::chrono::milliseconds kept{5'000};
  /// A blocking resolver that does not throw; look_up if empty.
  std::function<host_addresses(const std::string& name)> ask;
};

class name_lookup {
 public:
  using answer = std::function<void(const host_addresses&)>;

  /// `io` must outlive it.
  name_lookup(boost::asio::io_context& io, name_lookup_options options);
  ~name_lookup();
  name_lookup(const name_lookup&) = delete;
  name_lookup& operator=(const name_lookup&) = delete;

  /// Calls `done` once: before returning for an IP address or a cached (possibly stale) name,
  /// otherwise on a thread of `io` within `limit`.
  void resolve(const std::string& host, std::chrono::milliseconds limit, answer done);
  /// No callback is called after this, for pending or later lookups.
  void stop();

 private:
  class names;
  std::shared_ptr<names> names_;  ///< shared with the threads
};

}  // namespace troupe::actors
