// untold_news: notifications that a component of the configuration group holds back from its
// observer until the applied entries are committed. Independent of their content.
//
// Holds at most one batch of the FSM caller, which limits the batch's size.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace troupe::processors {

template <class Observer>
class untold_news {
 public:
  /// `observer` may be null.
  explicit untold_news(std::shared_ptr<Observer> observer) : observer_(std::move(observer)) {}

  void add(std::function<void(Observer&)> tell) { untold_.push_back(std::move(tell)); }

  /// Delivers the pending notifications, which are now committed.
  void tell() {
    const auto news = std::exchange(untold_, {});
    if (!observer_) return;
    for (const auto& tell : news) tell(*observer_);
  }

  /// Call after opening the state. Drops pending notifications; `tell` reports the whole state.
  template <class Tell>
  void tell_all(const Tell& tell) {
    untold_.clear();
    if (!observer_) return;
    observer_->begin();
    tell(*observer_);
    observer_->loaded();
  }

 private:
  std::shared_ptr<Observer> observer_;
  std::vector<std::function<void(Observer&)>> untold_;
};

}  // namespace troupe::processors
