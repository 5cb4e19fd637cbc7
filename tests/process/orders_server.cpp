// orders_server: trouped with one more processor, a counter named "orders". Switching a node
// between the two programs is a release that adds or removes a processor.
#include <memory>
#include <string>

#include "processors/string_list.hpp"
#include "troupe/server.hpp"

namespace {

class order_counter : public troupe::processor {
 public:
  [[nodiscard]] std::string group() const override { return "orders"; }
  troupe::reply apply(const troupe::command&, troupe::persistence::state_batch& batch) override {
    const auto count = std::to_string(std::stol(batch.get("count").value_or("0")) + 1);
    batch.put("count", count);
    return troupe::reply::ok(count);
  }
  [[nodiscard]] troupe::reply query(std::string_view,
                                    const troupe::persistence::state_view& view) const override {
    return troupe::reply::ok(view.get("count").value_or("0"));
  }
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::server()
      .add(std::make_shared<troupe::processors::string_list>())
      .add(std::make_shared<order_counter>(), troupe::text_form{})
      .run(argc, argv);
}
