// A server without Nacos, with a module that uses every part of the module interface.
// The variable BROKEN selects a faulty registration or hook.
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <optional>
#include <stdexcept>

#include "troupe/server.hpp"

namespace {

using troupe::http_call;
using troupe::route_access;

bool is_broken(std::string_view how) {
  const char* chosen = std::getenv("BROKEN");
  return chosen != nullptr && how == chosen;
}

class notes final : public troupe::processor {
 public:
  [[nodiscard]] std::string group() const override { return "notes"; }
  troupe::reply apply(const troupe::command& entry,
                      troupe::persistence::state_batch& batch) override {
    batch.put("note", entry.data.view());
    return troupe::reply::ok("stored");
  }
  [[nodiscard]] troupe::reply query(std::string_view /*request*/,
                                    const troupe::persistence::state_view& view) const override {
    return troupe::reply::ok(view.get("note").value_or(""));
  }
};

troupe::completion respond_to(const http_call& call) {
  return [call](const troupe::result& r) {
    r ? call.respond(200, std::string(r->data.view())) : call.respond(r.error());
  };
}

class shop final : public troupe::server_module {
 public:
  [[nodiscard]] std::string name() const override { return "shop"; }

  void declare(troupe::module_settings& settings) override {
    settings.add("greeting", greeting_, "how the shop greets");
    settings.add("shop-key", key_, "a secret",
                 {.is_required = is_broken("required"), .is_secret = true});
    settings.add("shelves", shelves_, "number of shelves", 1, 9);
    settings.add("closed", is_closed_, "report the node as not ready");
    if (is_broken("setting")) settings.add("data-dir", key_, "taken");
    add_setting_late_ = [this, &settings] { settings.add("late", key_, "is never read"); };
  }

  troupe::error setup(troupe::module_context& context) override {
    if (greeting_ == "bye") return {troupe::error_code::invalid_argument, "--greeting is rude", {}};
    context.add(std::make_shared<notes>());
    notes_ = context.group("notes");
    add_routes(context);
    context.readiness([this] { return is_closed_ ? "closed" : ""; });
    context.gauge("shop_shelves", "Shelves", [this] { return static_cast<double>(shelves_); });
    context.counter("shop_greetings_total", "Greetings", [this] { return greetings_.load(); });
    context.console_page("Orders", "/shop/greeting/console");
    if (is_broken("reserved")) context.route("GET", "/kv/v2", [](const http_call&) {});
    if (is_broken("duplicate")) context.route("GET", "/shop/greeting/{x}", [](const http_call&) {});
    if (is_broken("metric")) context.gauge("shop shelves", "", [] { return 0.0; });
    return {};
  }

  troupe::error start() override {
    if (is_broken("start")) throw std::runtime_error("no stock");
    if (is_broken("late")) register_late_();
    if (is_broken("late-setting")) add_setting_late_();
    return {};
  }
  void drain() override { std::fprintf(stderr, "shop drains\n"); }
  void stop() override { std::fprintf(stderr, "shop stops\n"); }

 private:
  void add_routes(troupe::module_context& context) {
    const auto greet = [this](const http_call& call) {
      ++greetings_;
      call.respond(200, greeting_ + " " + call.path_parameter() +
                            std::string(call.parameter("end").value_or("")));
    };
    context.route("GET", "/shop/greeting/{name}", greet, route_access::everyone);
    context.route(
        "POST", "/shop/user", [](const http_call& call) { call.respond(200, call.user()); },
        route_access::signed_in_users);
    const auto may = [](const http_call& call) {
      const auto named = [&call](const char* name) { return call.parameter(name).value_or(""); };
      call.respond(call.may(named("resource"), named("action")) ? 200 : 403, "");
    };
    context.route("GET", "/shop/may", may, route_access::signed_in_users);
    const auto hold = [this](const http_call& call) {
      const std::lock_guard lock(guard_);
      held_ = call;
    };
    context.route("GET", "/shop/hold", hold, route_access::signed_in_users);
    context.route("GET", "/shop/held-may", [this](const http_call& call) {
      const std::lock_guard lock(guard_);
      if (!held_) return call.respond(404, "");
      if (call.parameter("release")) held_->respond(200, "");
      call.respond(200, held_->may("@group:tenant:acme", "query") ? "yes" : "no");
    });
    context.route("PUT", "/shop/note", [this](const http_call& call) {
      notes_->propose(troupe::raft::bytes(std::string(call.body())), {}, respond_to(call));
    });
    context.route("GET", "/shop/note", [&context](const http_call& call) {
      context.group("notes").query(troupe::raft::bytes(), {}, respond_to(call));
    });
    register_late_ = [&context] { context.route("GET", "/shop/late", [](const http_call&) {}); };
    context.route("GET", "/shop/throw", [](const http_call&) { throw std::runtime_error("bug"); });
  }

  std::mutex guard_;
  std::optional<http_call> held_;
  std::string greeting_ = "hello";
  std::string key_ = "open-sesame";
  std::uint64_t shelves_ = 3;
  bool is_closed_ = false;
  std::atomic<int> greetings_{0};
  std::optional<troupe::group> notes_;
  std::function<void()> register_late_;
  std::function<void()> add_setting_late_;
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::server(troupe::without_nacos).add_module(std::make_shared<shop>()).run(argc, argv);
}
