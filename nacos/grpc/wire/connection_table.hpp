// connection_table: the open connections, so that all can be closed together. Independent of their
// traffic. Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/queue_table.hpp"
#include "nacos/grpc/client_link.hpp"

namespace troupe::grpc {

class connection_table {
 public:
  [[nodiscard]] std::size_t size() const { return *size_; }
  [[nodiscard]] const actors::queue_length& length() const { return size_; }

  void add(const client_link_ptr& one) {
    const std::lock_guard lock(mutex_);
    open_.emplace(one.get(), one);
    *size_ = open_.size();
  }
  void remove(const client_link* one) {
    const std::lock_guard lock(mutex_);
    open_.erase(one);
    *size_ = open_.size();
  }
  void end_all() {
    for (const auto& one : all()) one->end();
  }

 private:
  std::vector<client_link_ptr> all() {
    const std::lock_guard lock(mutex_);
    std::vector<client_link_ptr> held;
    for (const auto& [_, one] : open_) {
      if (auto link = one.lock()) held.push_back(std::move(link));
    }
    return held;
  }

  const actors::queue_length size_ = std::make_shared<std::atomic<std::size_t>>(0);
  std::mutex mutex_;
  std::unordered_map<const client_link*, std::weak_ptr<client_link>> open_;
};

}  // namespace troupe::grpc
