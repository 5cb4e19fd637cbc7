#include "troupe/group.hpp"

#include <utility>

#include "actors/watched_future.hpp"

namespace troupe {

std::future<result> group::propose(std::string command, const propose_options& options) const {
  return watched_future::of<result>(
      [&](const auto& done) { propose(raft::bytes(std::move(command)), options, done); });
}

std::future<result> group::query(std::string request, const query_options& options) const {
  return watched_future::of<result>(
      [&](const auto& done) { query(raft::bytes(std::move(request)), options, done); });
}

}  // namespace troupe
