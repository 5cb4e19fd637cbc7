// notebook: one tenant's notes. A command appends a note, and a query returns them all, one on each
// line. Every tenant has a group of its own, so the keys need no prefix.
#pragma once

#include <memory>
#include <string>
#include <troupe/processor.hpp>

class notebook : public troupe::processor {
 public:
  troupe::reply apply(const troupe::command& c, troupe::state_batch& batch) override {
    const auto number = std::to_string(std::stoul(batch.get("count").value_or("0")) + 1);
    batch.put("count", number);
    // A scan visits keys in byte order, so the number is padded.
    batch.put("note/" + std::string(20 - number.size(), '0') + number, c.data.view());
    return troupe::reply::ok(number);
  }

  troupe::reply query(std::string_view, const troupe::state_view& view) const override {
    std::string notes;
    view.scan("note/", {}, [&](std::string_view, std::string_view note) {
      notes.append(note).append("\n");
      return true;
    });
    return troupe::reply::ok(notes);
  }
};

/// The kind's factory. A node calls it whenever it starts to hold a tenant's group.
inline std::shared_ptr<troupe::processor> make_notebook(const std::string& /*group*/) {
  return std::make_shared<notebook>();
}
