// follower: receives each change of a lock_table once and in order. It needs no thread and no
// timer: one query at a time waits in the cluster, and its completion sends the next. Get the
// handle with client.group(client.find_group("locks:acme").get()->exact_name()).
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <sstream>
#include <string>
#include <troupe/group.hpp>

struct follower {
  troupe::group tenant;      // under its exact name, so that it never follows a later tenant
  std::string cursor = "0";  // of the last change; store it with what the changes did
  // Both run on a thread of the client, and must not block.
  std::function<void(const std::string& change)> on_change;
  std::function<void(const troupe::error& why)> on_end;
};

// Runs until the tenant is removed, the client stops or the feed cannot continue.
inline void follow(const std::shared_ptr<follower>& f, troupe::raft::log_index after = {}) {
  const auto receive = [f](const troupe::result& r) {
    if (!r) {
      const auto code = r.error().code;
      const bool has_waited =
          code == troupe::error_code::read_timed_out || code == troupe::error_code::no_leader;
      return has_waited ? follow(f) : f->on_end(r.error());
    }
    std::istringstream lines{std::string(r->data.view())};
    for (std::string change; std::getline(lines, change);) {
      f->on_change(change);
      f->cursor = change.substr(0, change.find(' '));
    }
    // Only an empty page shows that nothing is left at that index.
    follow(f, r->data.view().empty() ? r->index : troupe::raft::log_index{});
  };
  f->tenant.query(troupe::shared_bytes("changes " + f->cursor),
                  {.timeout = std::chrono::seconds{30}, .after = after}, receive);
}
