// tickets: gives each customer a number. A command is a customer's name, and any query returns the
// last number. Independent of the desk.
#pragma once

#include <memory>
#include <string>
#include <troupe/caf.hpp>

class tickets : public troupe::processor {
 public:
  std::string group() const override { return "tickets"; }

  troupe::reply apply(const troupe::command& c, troupe::state_batch& batch) override {
    if (c.data.view().empty()) return troupe::reply::refused("expected a name");
    const auto key = "customer/" + std::string(c.data.view());
    if (const auto known = batch.get(key)) return troupe::reply::ok(*known);
    const auto number = std::to_string(std::stol(batch.get("last").value_or("0")) + 1);
    batch.put("last", number);
    batch.put(key, number);
    return troupe::reply::ok(number);
  }

  troupe::reply query(std::string_view, const troupe::state_view& view) const override {
    return troupe::reply::ok(view.get("last").value_or("0"));
  }
};

using tickets_actor = troupe::processor_actor<>;

inline auto make_tickets(tickets_actor::pointer self, const troupe::replica& replica) {
  return replica.behavior(self, std::make_shared<tickets>());
}

inline troupe::error add_tickets(troupe::node& node, const std::string& name) {
  return troupe::add_actor<tickets_actor>(node, name, make_tickets);
}
