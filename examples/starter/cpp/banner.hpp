// banner: a processor that runs as a CAF actor, in a Raft group of its own. A command replaces the
// shop's banner, and any query returns it. Independent of the app.
#pragma once

#include <memory>
#include <string>
#include <troupe/caf.hpp>

class banner : public troupe::processor {
 public:
  std::string group() const override { return "banner"; }

  /// Every node applies the same commands in the same order, so this must be deterministic.
  troupe::reply apply(const troupe::command& c, troupe::state_batch& batch) override {
    const std::string text(c.data.view());
    if (text.empty()) return troupe::reply::refused("the banner must not be empty");
    batch.put("text", text);
    return troupe::reply::ok(text);
  }

  troupe::reply query(std::string_view, const troupe::state_view& view) const override {
    return troupe::reply::ok(view.get("text").value_or(""));
  }
};

/// To accept your own messages, list their signatures here and pass their handlers to behavior().
using banner_actor = troupe::processor_actor<>;

inline troupe::error add_banner(troupe::node& node, const std::string& name) {
  const auto make = [](banner_actor::pointer self, const troupe::replica& replica) {
    return replica.behavior(self, std::make_shared<banner>());
  };
  return troupe::add_actor<banner_actor>(node, name, make);
}
