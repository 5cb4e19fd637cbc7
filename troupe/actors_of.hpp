// actors_of: finds the stored actors of one type, by key prefix and by indexed fields, from a node
// or a client. Independent of CAF. Callbacks follow the rules of ref.hpp.
//
//     troupe::actors_of<order> orders(*client, "shop");
//     auto page = orders.find({.where = {{"phase", phase::reserved}}}).get();
#pragma once

#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/watched_future.hpp"
#include "durable/api/actor_filter.hpp"
#include "durable/api/app_client.hpp"
#include "troupe/outcome.hpp"

namespace troupe {

/// Cheap to copy and thread-safe.
template <class Actor>
class actors_of {
 public:
  using filter = durable::actor_filter;

  struct page {
    std::vector<std::string> keys{};  ///< in byte order
    std::vector<Actor> states{};      ///< one for each key, if the filter asks for them
    /// `from` for the next page; empty after the last. An earlier page may be short or empty.
    std::string next{};
  };

  actors_of(client& through, const std::string& app) : app_(durable::connect(through, app)) {}
  actors_of(node& through, const std::string& app) : app_(durable::connect(through, app)) {}
  /// Internal.
  explicit actors_of(std::shared_ptr<durable::app_client> through) : app_(std::move(through)) {}

  /// Reads one page from all shards. Errors: invalid_argument, for a field that is not indexed or a
  /// value of another type; overloaded, while an index is being filled; those of a query.
  /// With app::shard_per_tenant(), the filter's prefix must start with the name of one tenant.
  void find(const filter& wanted, std::function<void(outcome<page>)> done) const {
    app_->list(durable::type_of<Actor>(), wanted,
               [done = std::move(done)](outcome<durable::actors_reply> r) {
                 done(r ? decode(*std::move(r)) : raft::unexpected(std::move(r).error()));
               });
  }
  [[nodiscard]] std::future<outcome<page>> find(const filter& wanted = {}) const {
    return watched_future::of<outcome<page>>([&](const auto& done) { find(wanted, done); });
  }

 private:
  static outcome<page> decode(durable::actors_reply reply) {
    page found;
    found.keys.swap(reply.keys);
    found.next.swap(reply.next);
    for (const auto& bytes : reply.states) {
      auto state = durable::decode_value<Actor>(bytes);
      if (!state) return raft::unexpected(std::move(state).error());
      found.states.push_back(*std::move(state));
    }
    return found;
  }

  std::shared_ptr<durable::app_client> app_;
};

}  // namespace troupe
