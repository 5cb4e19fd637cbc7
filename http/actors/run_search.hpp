// run_search: finds the runs of one workflow that match a filter, in the order of their keys, with
// bounded work. Independent of what a route does with them.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "durable/shard/types/stored_run.hpp"
#include "http/actors/app_request.hpp"

namespace troupe::http {

/// An empty member matches every run.
struct run_filter {
  std::string type{};
  std::string key{};
  std::string prefix{};
  std::string phase{};
  std::optional<std::uint64_t> version{};
  std::optional<std::uint64_t> started_after_ms{};   ///< inclusive
  std::optional<std::uint64_t> started_before_ms{};  ///< exclusive
  bool is_held = false;                              ///< only held children

  [[nodiscard]] bool matches(const durable::stored_run& run) const;
};

/// The parameters that select runs, apart from `type` and `key`.
parameter_names run_filter_parameters();
or_refusal<run_filter> read_run_filter(const std::string& type, const query_string& query);

bool is_workflow_in(const durable::schema& described, const std::string& type);

struct found_run : durable::stored_run {
  std::string key{};
};

struct run_page {
  std::vector<found_run> runs{};
  std::string next{};  ///< `from` for the next page; empty after the last
};

/// A search reads about this many runs, so a page that is not the last may be short or empty.
inline constexpr std::uint32_t searched_runs_max = 10'000;

struct run_search {
  run_filter filter{};
  std::string from{};
  std::uint32_t limit = searched_runs_max;
  query_options options{};
};

/// Calls `found` on a worker thread, or responds with an error.
void search_runs(const exchange_ptr& call, const app_ptr& app, run_search search,
                 std::function<void(run_page)> found);

}  // namespace troupe::http
