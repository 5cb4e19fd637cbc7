#include "bench/channel_loads/nodes.hpp"

#include <atomic>
#include <future>
#include <stdexcept>
#include <thread>

#include "bench/local_cluster.hpp"
#include "troupe/recovery.hpp"

namespace troupe::bench {
namespace {

struct request_run : std::enable_shared_from_this<request_run> {
  request_run(std::size_t requests, request_starter starter)
      : count(requests), start(std::move(starter)) {}

  void start_next() {
    const auto number = started++;
    if (number >= count) return;
    start(number, [self = shared_from_this()](const error& why) {
      const bool has_failed = why.code != error_code::ok;
      if (!has_failed && ++self->succeeded < self->count) return self->start_next();
      if (!self->has_ended.test_and_set()) self->ended.set_value(why);
    });
  }

  const std::size_t count;
  const request_starter start;
  std::atomic<std::size_t> started = 0;
  std::atomic<std::size_t> succeeded = 0;
  std::atomic_flag has_ended;
  std::promise<error> ended;
};

}  // namespace

void require(const error& why) {
  if (why.code != error_code::ok) throw std::runtime_error(why.message);
}

nodes::nodes(const std::filesystem::path& directory, std::size_t count,
             const std::function<error(node&)>& add, feature_level level_max, bool first_leads) {
  node_options options;
  options.level_max = level_max;
  for (const auto& address : free_addresses(count)) {
    options.members.emplace(raft::node_id{options.members.size() + 1}, address);
  }
  std::filesystem::create_directories(directory);
  for (const auto& [id, address] : options.members) {
    options.id = id;
    if (first_leads && !all_.empty()) options.election_priority = 3;
    options.data_directory = directory / to_string(id);
    auto opened = node::open(options);
    if (!opened) throw std::runtime_error(opened.error().message);
    auto& added = *all_.emplace_back(*std::move(opened));
    require(add(added));
    require(enable_recovery(added));
    added.finish_adding();
  }
  const auto end = std::chrono::steady_clock::now() + std::chrono::minutes{1};
  for (const auto& each : all_) {
    while (!is_ready(*each)) {
      if (std::chrono::steady_clock::now() > end) throw std::runtime_error("a node is not ready");
      std::this_thread::sleep_for(std::chrono::milliseconds{20});
    }
  }
}

void run_requests(std::size_t count, std::size_t in_flight, const request_starter& start,
                  const request_launcher& launch) {
  const auto run = std::make_shared<request_run>(count, start);
  auto ended = run->ended.get_future();
  const auto begin = [run, in_flight] {
    for (std::size_t i = 0; i < in_flight; ++i) run->start_next();
  };
  launch ? launch(begin) : begin();
  require(ended.get());
}

}  // namespace troupe::bench
