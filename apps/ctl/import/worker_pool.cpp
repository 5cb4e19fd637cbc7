#include "apps/ctl/import/worker_pool.hpp"

#include <algorithm>
#include <atomic>
#include <future>
#include <iostream>
#include <vector>

#include "apps/ctl/backup_report.hpp"

namespace troupe::apps::importing {

void worker_pool::each(const std::string& title, std::size_t count,
                       const std::function<void(std::size_t)>& step) const {
  if (count == 0) return;
  std::atomic<std::size_t> next{0};
  const auto work = [&] {
    try {
      for (auto n = next++; n < count; n = next++) step(n);
    } catch (...) {
      next = count;
      throw;
    }
  };
  std::vector<std::future<void>> workers(std::min(threads, count));
  for (auto& worker : workers) worker = std::async(std::launch::async, work);
  for (progress_line line; auto& worker : workers) {
    while (worker.wait_for(std::chrono::milliseconds(200)) != std::future_status::ready) {
      const auto begun = std::min(next.load(), count);
      line.show(begun, count,
                std::to_string(begun) + " of " + std::to_string(count) + ", " + title);
    }
    worker.get();
  }
  std::cerr << title << ": " << count << '\n';
}

}  // namespace troupe::apps::importing
