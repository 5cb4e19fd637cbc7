// tags: a set of names, showing scan, erase and hooks. "+NAME" adds a name, "-PREFIX" removes all
// names with that prefix, and a query lists the names with a prefix.
#pragma once

#include <atomic>
#include <troupe/processor.hpp>

class tags : public troupe::processor {
 public:
  std::string group() const override { return "tags"; }

  troupe::reply apply(const troupe::command& c, troupe::state_batch& batch) override {
    const std::string_view text = c.data.view();
    if (text.size() > 1 && text.starts_with('+')) {
      if (!batch.get(text.substr(1))) ++pending_;
      batch.put(text.substr(1), "");
    } else if (text.starts_with('-')) {
      batch.scan(text.substr(1), "", [&](std::string_view name, std::string_view) {
        batch.erase(name);
        --pending_;
        return true;  // false ends the scan
      });
    } else {
      return troupe::reply::refused("expected +NAME or -PREFIX");
    }
    return troupe::reply::ok();
  }

  troupe::reply query(std::string_view prefix, const troupe::state_view& view) const override {
    std::string names;
    view.scan(prefix, "", [&](std::string_view name, std::string_view) {
      names.append(name).append("\n");
      return true;
    });
    return troupe::reply::ok(names);
  }
  bool query_may_scan(std::string_view) const override { return true; }

  // The hooks keep a count that other threads may read, for example as a metric.
  void loaded(const troupe::state_view& view) override {
    pending_ = 0;
    view.scan("", "", [&](std::string_view, std::string_view) {
      ++pending_;
      return true;
    });
    count = pending_;
  }
  void committed() override { count = pending_; }
  void leader_started(troupe::raft::term) override { is_leader = true; }
  void leader_stopped() override { is_leader = false; }

  std::atomic<long> count = 0;
  std::atomic<bool> is_leader = false;

 private:
  long pending_ = 0;  // includes commands that are not in the state yet
};
