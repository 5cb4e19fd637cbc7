// A server with one of each sort of group, whose routes call the functions of troupe/recovery.hpp.
// With the variable WITH_OLD, it also has the group `old`.
#include <cstdlib>
#include <sstream>
#include <thread>
#include <troupe/actor.hpp>
#include <troupe/recovery.hpp>
#include <troupe/server.hpp>

#include "examples/tenants/notebook.hpp"

namespace {

// clang-format off
struct add { int by = 0; TROUPE_FIELDS(add, by) };
// clang-format on

struct counter {
  int sum = 0;
  TROUPE_FIELDS(counter, sum)
  using api = troupe::list<add>;
  int on(troupe::context& /*unused*/, const add& m) { return sum += m.by; }
};

class recovery_routes final : public troupe::server_module {
 public:
  [[nodiscard]] std::string name() const override { return "recovery"; }

  troupe::error setup(troupe::module_context& context) override {
    add_route(context, "/library/backup",
              [](troupe::node& on, const std::string& file) { return troupe::back_up(on, file); });
    add_route(context, "/library/rescue", [](troupe::node& on, const std::string& body) {
      std::vector<troupe::raft::node_id> lost;
      std::istringstream numbers(body);
      for (std::uint64_t id = 0; numbers >> id;) lost.emplace_back(id);
      return troupe::rescue_cluster(on, lost);
    });
    return {};
  }

 private:
  /// The functions block, so they get a thread. A test makes one call at a time.
  template <class Function>
  void add_route(troupe::module_context& context, const char* path, Function function) {
    context.route("POST", path, [this, &context, function](const troupe::http_call& call) {
      running_ = std::jthread([&context, function, call, body = std::string(call.body())] {
        call.respond(200, function(context.node(), body).message);
      });
    });
  }

  std::jthread running_;
};

}  // namespace

int main(int argc, char** argv) {
  troupe::server server(troupe::without_nacos);
  server.add(make_notebook("notes"));
  if (std::getenv("WITH_OLD") != nullptr) server.add(make_notebook("old"));
  server.add_kind("tenant", make_notebook, troupe::text_form{.help = "a note"});
  server.add(troupe::app("sums").actors<counter>().shards(2));
  return server.add_module(std::make_shared<recovery_routes>()).run(argc, argv);
}
