// lock_table: one tenant's locks. A lock is held for a lease, and each holder gets a higher fencing
// token than the one before. Every change is also added to a feed.
//
//   commands   acquire LOCK OWNER MS    returns the token
//              renew LOCK TOKEN MS
//              release LOCK TOKEN
//   queries    holder LOCK              returns "OWNER TOKEN", or nothing if the lock is free
//              changes CURSOR           returns up to 100 changes after that one, one on each line
//
// A change begins with its cursor, as in "17.93 acquired door ann". The feed starts after 0.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <troupe/kinds.hpp>
#include <troupe/processor.hpp>

class lock_table : public troupe::processor, public troupe::timed {
 public:
  troupe::reply apply(const troupe::command& c, troupe::state_batch& batch) override {
    std::istringstream words{std::string(c.data.view())};
    std::string verb, name, who, extra;
    std::int64_t lease_ms = 1;
    words >> verb >> name >> who;
    if (verb != "release") words >> lease_ms;
    const bool is_known = verb == "acquire" || verb == "renew" || verb == "release";
    if (!is_known || !words || words >> extra || lease_ms < 1 || lease_ms > lease_ms_max) {
      return troupe::reply::refused(std::string("use ") + usage + "; MS is at most 30 days");
    }
    const auto now_ms = c.time.time_since_epoch().count();
    auto held = find(batch, name);
    if (held && held->end_ms <= now_ms) {  // expire() has not come yet
      end(c, batch, name, *held, "expired");
      held.reset();
    }

    if (verb == "acquire") {
      // The holder may repeat the command, so a retry needs no session.
      if (held && held->owner != who) return troupe::reply::refused("held by " + held->owner);
      if (!held) {
        // A counter in the state would go back with a restore or a rescue. The index never does.
        held = lease{who, static_cast<std::int64_t>(c.index.value())};
        add_change(c, batch, "acquired " + name + " " + who);
      }
    } else if (!held || std::to_string(held->token) != who) {
      return troupe::reply::refused("the lease has ended");
    }
    if (verb == "release") {
      end(c, batch, name, *held, "released");
    } else {
      extend(batch, name, *held, now_ms + lease_ms);
    }
    return troupe::reply::ok(std::to_string(held->token));
  }

  std::optional<troupe::time_point> next_due(const troupe::state_view& view) const override {
    std::optional<troupe::time_point> due;
    view.scan("due/", {}, [&](std::string_view, std::string_view name) {
      due.emplace(std::chrono::milliseconds(find(view, name).value().end_ms));
      return false;
    });
    return due;
  }

  void expire(const troupe::command& c, troupe::state_batch& batch) override {
    int left = 1'000;  // next_due() brings another call for the rest
    batch.scan("due/", {}, [&](std::string_view, std::string_view name) {
      const auto held = find(batch, name).value();
      if (held.end_ms > c.time.time_since_epoch().count()) return false;
      end(c, batch, std::string(name), held, "expired");
      return --left > 0;
    });
  }

  troupe::reply query(std::string_view request, const troupe::state_view& view) const override {
    std::istringstream words{std::string(request)};
    std::string verb, name, cursor;
    words >> verb;
    if (verb == "changes" && words >> cursor) return changes_after(cursor, view);
    if (verb != "holder" || !(words >> name)) {
      return troupe::reply::refused("use holder LOCK or changes CURSOR");
    }
    const auto held = find(view, name);
    return troupe::reply::ok(held ? held->owner + " " + std::to_string(held->token) : "");
  }

  static constexpr const char* usage =
      "acquire LOCK OWNER MS, renew LOCK TOKEN MS or release LOCK TOKEN";

 private:
  static constexpr std::int64_t lease_ms_max = 30LL * 86'400'000;

  struct lease {
    std::string owner;
    std::int64_t token = 0;
    std::int64_t end_ms = 0;
  };

  // Keys sort by their bytes, so numbers in them have a fixed width.
  static std::string padded(std::int64_t number) {
    const auto digits = std::to_string(number);
    return std::string(20 - digits.size(), '0') + digits;
  }

  static std::optional<lease> find(const troupe::state_view& view, std::string_view name) {
    std::istringstream words{view.get("lock/" + std::string(name)).value_or("")};
    lease held;
    return words >> held.owner >> held.token >> held.end_ms ? std::optional(held) : std::nullopt;
  }

  // A lease never gets shorter, so a command that arrives late does no harm.
  static void extend(troupe::state_batch& batch, const std::string& name, const lease& held,
                     std::int64_t end_ms) {
    if (end_ms <= held.end_ms) return;
    batch.erase("due/" + padded(held.end_ms) + name);
    batch.put("due/" + padded(end_ms) + name, name);
    batch.put("lock/" + name,
              held.owner + " " + std::to_string(held.token) + " " + std::to_string(end_ms));
  }

  static void end(const troupe::command& c, troupe::state_batch& batch, const std::string& name,
                  const lease& held, const std::string& how) {
    batch.erase("due/" + padded(held.end_ms) + name);
    batch.erase("lock/" + name);
    add_change(c, batch, how + " " + name + " " + held.owner);
  }

  static constexpr std::int64_t changes_kept = 10'000;

  // A restore or a rescue gives out numbers again, but never a log index. So a cursor has both.
  static void add_change(const troupe::command& c, troupe::state_batch& batch,
                         const std::string& text) {
    const std::int64_t number = std::stoll(batch.get("changes").value_or("0")) + 1;
    const auto cursor = std::to_string(number) + "." + std::to_string(c.index.value());
    batch.put("changes", std::to_string(number));
    batch.put("change/" + padded(number), cursor + " " + text);
    if (number > changes_kept) batch.erase("change/" + padded(number - changes_kept));
  }

  static troupe::reply changes_after(const std::string& cursor, const troupe::state_view& view) {
    std::int64_t seen = 0;
    std::istringstream{cursor} >> seen;
    const std::int64_t last = std::stoll(view.get("changes").value_or("0"));
    const auto stored = view.get("change/" + padded(seen)).value_or("");
    const bool continues = cursor == "0" ? last <= changes_kept : stored.starts_with(cursor + " ");
    if (!continues) return troupe::reply::refused("the feed does not continue from there");
    std::string lines;
    int left = 100;
    view.scan("change/", "change/" + padded(seen + 1), [&](auto, std::string_view line) {
      lines.append(line).append("\n");
      return --left > 0;
    });
    return troupe::reply::ok(lines);
  }
};

// Each tenant has a group of this kind, such as locks:acme.
inline troupe::kind_definition locks_kind() {
  return {"locks", [](const troupe::group_context&) { return std::make_shared<lock_table>(); }};
}
