// The server of readers_test.py. Each unexpected exception of the app `vault` and of the kind
// `tenant` has the text "planted", and each rejection "sold out".
#include <memory>
#include <stdexcept>
#include <string>
#include <troupe/actor.hpp>
#include <troupe/server.hpp>
#include <troupe/workflow.hpp>
#include <utility>

namespace {

[[noreturn]] void fail() {
  throw std::runtime_error("planted");
}

// clang-format off
struct pay     { TROUPE_FIELDS(pay) };
struct peek    { TROUPE_FIELDS(peek) };
struct buy     { TROUPE_FIELDS(buy) };
struct charge  { TROUPE_FIELDS(charge) };
struct mail    { TROUPE_FIELDS(mail) };
struct refund  { TROUPE_FIELDS(refund) };
struct route   { std::string way; TROUPE_FIELDS(route, way) };
// clang-format on

struct cart {
  TROUPE_FIELDS(cart)
  using api = troupe::list<pay, peek, buy>;

  static void on(troupe::context& /*c*/, pay /*m*/) { fail(); }
  [[nodiscard]] int on(const troupe::context& /*c*/, peek /*m*/) const { fail(); }
  static troupe::outcome<int> on(troupe::context& /*c*/, buy /*m*/) {
    return troupe::reject("sold out");
  }
};

struct order {
  TROUPE_FIELDS(order)

  static void run(troupe::workflow& w, const route& taken) {
    if (taken.way == "stuck") fail();
    if (taken.way == "retrying") w.effect(mail{}).get();
    if (taken.way == "rejected") static_cast<void>(w.call<cart>("a", buy{}).get());
    if (taken.way == "parent") w.child<order>("child", route{"uncertain"}).get();
    if (taken.way == "thrown") w.call<cart>("a", pay{}).get();
    if (taken.way != "uncertain") return;
    try {
      w.effect(charge{}).undo(refund{}).get();
    } catch (const troupe::step_uncertain& e) {
      throw troupe::step_failed(e.what());
    }
  }
};

class tenant final : public troupe::processor {
 public:
  explicit tenant(std::string group) : group_(std::move(group)) {}

  [[nodiscard]] std::string group() const override { return group_; }
  troupe::reply apply(const troupe::command& c, troupe::state_batch& /*state*/) override {
    if (c.data.view() == "who") return troupe::reply::ok(std::string(c.caller));
    fail();
  }
  [[nodiscard]] troupe::reply query(std::string_view /*query*/,
                                    const troupe::state_view& /*state*/) const override {
    fail();
  }

 private:
  std::string group_;
};

}  // namespace

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape)
  troupe::server server;
  server.add_kind(
      "tenant", [](const std::string& name) { return std::make_shared<tenant>(name); },
      troupe::text_form{});
  server.add(
      troupe::app("vault")
          .actors<cart>()
          .workflows<order>()
          .effect<charge>([](const charge&, const troupe::attempt&) { fail(); }, {.retries = 0})
          .effect<mail>([](const mail&, const troupe::attempt&) { fail(); })
          .effect<refund>([](const refund&, const troupe::attempt&) {}));
  return server.run(argc, argv);
}
