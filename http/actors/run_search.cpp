#include "http/actors/run_search.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <limits>
#include <utility>

#include "durable/encoding/value_codec.hpp"
#include "http/actors/across_shards.hpp"

namespace troupe::http {
namespace {

/// One page of actors is read at a time.
class run_searcher : public std::enable_shared_from_this<run_searcher> {
 public:
  run_searcher(exchange_ptr call, app_ptr app, run_search search,
               std::function<void(run_page)> found)
      : call_(std::move(call)),
        app_(std::move(app)),
        search_(std::move(search)),
        found_(std::move(found)),
        last_read_(std::chrono::steady_clock::now() + search_.options.timeout / 4) {}

  void read(const std::string& from) {
    const auto& filter = search_.filter;
    durable::actors_query query{filter.type, from, keys_per_shard(), filter.prefix, {}, true};
    if (!filter.phase.empty() && filter.key.empty()) {
      query.conditions.push_back({"phase", durable::encode_value(filter.phase)});
    }
    const auto done = [self = shared_from_this()](const result& r) {
      if (!r) return self->call_->respond(answer_of(r.error()));
      post_aside(self->call_, [self, r] { self->add(reply_in<durable::actors_reply>(*r)); });
    };
    if (filter.key.empty()) {
      return query_all_shards(*app_, query, search_.options, durable::page_items_max, done);
    }
    query.from = filter.key;
    query.limit = 1;
    app_->query(app_->shard_of({filter.type, filter.key}), query, search_.options, done);
  }

 private:
  /// Keys are spread evenly, so each shard gives its share. The first read assumes that all match.
  [[nodiscard]] std::uint32_t keys_per_shard() const {
    constexpr std::uint32_t spare_keys = 8;
    const auto wanted = reads_ == 0 ? search_.limit : searched_runs_max;
    const auto share = std::min(wanted, durable::page_items_max) / app_->shard_count();
    return std::min(share + spare_keys, durable::page_items_max);
  }

  void add(durable::actors_reply read_page) {
    const auto& filter = search_.filter;
    page_.next = filter.key.empty() ? std::move(read_page.next) : "";
    for (std::size_t i = 0; i < read_page.keys.size(); ++i) {
      auto& key = read_page.keys[i];
      auto run = durable::read_stored_run(read_page.states.at(i));
      if (!filter.matches(run) || (!filter.key.empty() && key != filter.key)) continue;
      if (page_.runs.size() == search_.limit) {
        page_.next = std::move(key);
        break;
      }
      page_.runs.push_back({std::move(run), std::move(key)});
    }
    const bool is_spent = ++reads_ == searched_runs_max / durable::page_items_max ||
                          std::chrono::steady_clock::now() > last_read_;
    if (page_.next.empty() || page_.runs.size() == search_.limit || is_spent) {
      return found_(std::move(page_));
    }
    read(page_.next);
  }

  const exchange_ptr call_;
  const app_ptr app_;
  const run_search search_;
  const std::function<void(run_page)> found_;
  const std::chrono::steady_clock::time_point last_read_;  ///< no read starts later
  run_page page_;
  std::uint32_t reads_ = 0;
};

}  // namespace

bool run_filter::matches(const durable::stored_run& run) const {
  if (run.phase.empty() || (!phase.empty() && run.phase != phase)) return false;
  if (is_held && !run.is_held) return false;
  if (version && run.version != *version) return false;
  if (!run.started_ms) return !started_after_ms && !started_before_ms;
  return *run.started_ms >= started_after_ms.value_or(0) &&
         (!started_before_ms || *run.started_ms < *started_before_ms);
}

parameter_names run_filter_parameters() {
  return {"prefix", "phase", "version", "started_after_ms", "started_before_ms"};
}

or_refusal<run_filter> read_run_filter(const std::string& type, const query_string& query) {
  const auto text = [&](std::string_view name) {
    return std::string(query.values.find(name).value_or(""));
  };
  run_filter filter{type, text("key"), text("prefix"), text("phase")};
  constexpr std::array<std::string_view, 5> phases{"", "running", "stuck", "completed", "failed"};
  if (std::ranges::count(phases, filter.phase) == 0) {
    return malformed_part("phase: is not running, stuck, completed or failed");
  }
  for (const auto& [name, member] :
       {std::pair{"version", &run_filter::version},
        std::pair{"started_after_ms", &run_filter::started_after_ms},
        std::pair{"started_before_ms", &run_filter::started_before_ms}}) {
    if (!query.values.find(name)) continue;
    const auto number = read_number(query, name, 0, std::numeric_limits<std::int64_t>::max(), 0);
    if (!number) return raft::unexpected(number.error());
    filter.*member = *number;
  }
  return filter;
}

bool is_workflow_in(const durable::schema& described, const std::string& type) {
  const auto found = described.actors.find(type);
  return found != described.actors.end() && found->second.is_workflow;
}

void search_runs(const exchange_ptr& call, const app_ptr& app, run_search search,
                 std::function<void(run_page)> found) {
  const auto from = search.from;
  std::make_shared<run_searcher>(call, app, std::move(search), std::move(found))->read(from);
}

}  // namespace troupe::http
