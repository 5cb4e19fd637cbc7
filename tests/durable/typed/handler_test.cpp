#include "codec/feature.hpp"
#include "tests/durable/typed/samples.hpp"

namespace typed_tests::handlers {

using troupe::context;

/// Records what a handler does.
class recording_backend final : public context_backend {
 public:
  std::vector<std::string> actions;
  std::map<std::string, std::string> rows;
  troupe::codec::group_level level = troupe::codec::group_level::level_3;

  const std::string& key() const override { return key_; }
  std::int64_t now_ms() const override { return 1000; }
  const std::string& caller() const override { return key_; }
  std::uint32_t version() const override { return 2; }
  bool supports(troupe::codec::feature wanted) const override {
    return troupe::codec::supports(level, wanted);
  }
  void add_dead_letter(std::string_view, std::string) override {}
  void add_dead_message(std::string_view, std::string_view, std::string) override {}
  std::uint64_t random() override { return 4; }
  // tests/durable/shard/ covers these with a real shard.
  const schema& active_schema() const override { throw std::logic_error("not recorded"); }
  const actor_address* sender() const override { return nullptr; }
  void log(std::string_view) override {}
  void respond(const work_item& /*response*/) override {}
  void send_at(std::int64_t, const actor_definition&, std::string_view, const handler_definition&,
               std::string) override {}
  void set_deadline(std::uint64_t, std::int64_t) override {}
  void set_repeating_timer(std::string_view, std::string, const handler_definition&,
                           std::string) override {}
  void scan_rows_reverse(std::string_view, std::string_view, const row_visitor&) const override {}
  std::uint64_t count_rows(std::string_view) const override { return rows.size(); }
  void clear_rows(std::string_view) override { rows.clear(); }
  void send(const actor_definition& to, std::string_view key, const handler_definition& handler,
            std::string) override {
    actions.push_back("send " + to.name + "/" + std::string(key) + " " + handler.name);
  }
  std::uint64_t request(const actor_definition&, std::string_view,
                        const handler_definition& handler, std::string) override {
    actions.push_back("request " + handler.response_name);
    return 9;
  }
  void set_timer(std::string_view name, std::int64_t due_ms, const handler_definition&,
                 std::string) override {
    actions.push_back("timer " + std::string(name) + " " + std::to_string(due_ms));
  }
  void cancel_timer(std::string_view name) override {
    actions.push_back("cancel " + std::string(name));
  }
  std::uint64_t effect(const effect_definition& effect, std::string) override {
    actions.push_back("effect " + effect.response_name);
    return 10;
  }
  std::uint64_t keyed_effect(const effect_definition& started, std::string request,
                             std::string /*key*/, const effect_permit& /*permit*/) override {
    return effect(started, std::move(request));
  }
  void cancel_effect(std::uint64_t id) override {
    actions.push_back("cancel effect " + std::to_string(id));
  }
  void publish(std::string) override { actions.emplace_back("publish"); }
  void destroy() override { actions.emplace_back("destroy"); }
  void check_table(std::string_view, const row_type&, bool) override {}
  std::optional<std::string> get_row(std::string_view, std::string_view key) const override {
    const auto found = rows.find(std::string(key));
    return found == rows.end() ? std::nullopt : std::optional(found->second);
  }
  void scan_rows(std::string_view, std::string_view from, const row_visitor& visit) const override {
    for (auto row = rows.lower_bound(std::string(from)); row != rows.end(); ++row) {
      if (!visit(row->first, row->second)) return;
    }
  }
  void put_row(std::string_view, std::string_view key, std::string value) override {
    rows[std::string(key)] = std::move(value);
  }
  void erase_row(std::string_view, std::string_view key) override { rows.erase(std::string(key)); }

 private:
  std::string key_ = "k";
};

// clang-format off
struct run   { TROUPE_FIELDS(run) };
struct count { TROUPE_FIELDS(count) };
struct mail  { int kind = 0; TROUPE_FIELDS(mail, kind) };
// clang-format on

struct outsider {
  TROUPE_FIELDS(outsider)
  using api = troupe::list<run>;
  void on(context&, run) {}
};

/// Its `run` handler does whatever the test says.
struct scripted {
  std::string text;
  int old = 0;
  TROUPE_FIELDS(scripted, text)
  TROUPE_RETIRED_FIELDS(old)
  using api = troupe::list<run, count>;
  using internal = troupe::list<troupe::response_of<int>>;
  using event = point;

  static inline std::function<troupe::outcome<void>(scripted&, context&)> script;

  troupe::outcome<void> on(context& c, run) { return script(*this, c); }
  int on(const context&, count) const { return static_cast<int>(text.size()); }
  void on(context&, const troupe::response_of<int>& r) {
    text = std::to_string(r.id) + ": " + (r ? std::to_string(*r) : r.error().message);
  }
  void migrate(context&, int from) {
    text = std::string(std::exchange(old, 0) * static_cast<std::size_t>(from), 'x');
  }
};

struct fixture {
  std::shared_ptr<const app_definition> app =
      troupe::app("test")
          .actors<scripted>()
          .effect<mail>([](mail m, const troupe::attempt& a) -> troupe::outcome<std::string> {
            if (m.kind == 1) throw troupe::permanent_error("no such address");
            if (m.kind == 2) throw std::runtime_error("try again");
            if (m.kind == 3) return std::string(value_bytes_max, 'x');
            return a.key;
          })
          .definition()
          .value();
  recording_backend backend;

  troupe::outcome<handler_output> handle(std::string_view name, const handler_input& input) {
    const auto& actor = *app->find_actor("scripted");
    try {
      return run_handler(*app, actor, *actor.find_handler(name), backend, input);
    } catch (const handler_failure& e) {
      return troupe::raft::unexpected(troupe::error{e.code(), e.what(), {}});
    }
  }
  troupe::outcome<handler_output> execute(const std::function<void(scripted&, context&)>& body) {
    scripted::script = [&](scripted& self, context& c) {
      body(self, c);
      return troupe::outcome<void>();
    };
    return handle("run", {.message = encoded_defaults});
  }
};

TEST_CASE_METHOD(fixture, "a handler's actions reach the shard with wire names and due times") {
  const auto output = execute([](scripted& self, context& c) {
    self.text = c.key();
    c.send<scripted>("other", run{});
    CHECK(c.request<scripted>("other", count{}) == 9);
    c.set_timer("soon", 2s, run{});
    c.set_timer("past", -1h, run{});
    c.set_timer("never", std::chrono::milliseconds::max(), run{});
    c.cancel_timer("soon");
    CHECK(c.effect(mail{}) == 10);
    c.publish(point{});
    c.destroy();
  });
  REQUIRE(output);
  CHECK(output->response == encoded_nothing);
  CHECK(decode_value<scripted>(output->state)->text == "k");
  CHECK(backend.actions == std::vector<std::string>{
                               "send scripted/other run", "request response_of<int32>",
                               "timer soon 3000", "timer past 0", "timer never 253402300799999",
                               "cancel soon", "effect response_of<string>", "publish", "destroy"});
}

TEST_CASE_METHOD(fixture, "a timer too far away for milliseconds does not fire at once") {
  using namespace std::chrono;
  const auto due_times = [&] {
    const auto output = execute([](scripted&, context& c) {
      c.set_timer("a", hours::max(), run{});
      c.set_timer("b", sys_seconds::max(), run{});
      c.set_timer("c", duration<std::uint64_t, std::milli>::max(), run{});
      c.set_timer("d", seconds::min() + 5s, run{});
      c.set_timer("e", sys_days(days(1)), run{});
    });
    REQUIRE(output);
    return std::exchange(backend.actions, {});
  };
  CHECK(due_times() ==
        std::vector<std::string>{"timer a 253402300799999", "timer b 253402300799999",
                                 "timer c 253402300799999", "timer d 0", "timer e 86400000"});
  backend.level = troupe::codec::group_level::level_2;  // as on the older replicas
  CHECK(due_times() == std::vector<std::string>{"timer a 0", "timer b 0", "timer c 999",
                                                "timer d 6000", "timer e 86400000"});
}

TEST_CASE_METHOD(fixture, "a handler that misuses its context fails with an error that names why") {
  const auto refused = error_code::refused;
  CHECK(has(execute([](auto&, context& c) { c.request<scripted>("a", run{}); }), refused,
            "does not handle response_of<void>"));
  CHECK(has(execute([](auto&, context& c) { c.send<outsider>("a", run{}); }), refused,
            "no actor type outsider"));
  CHECK(has(execute([](auto&, context& c) { c.set_timer("t", 1s, mail{}); }), refused,
            "scripted does not handle mail"));
  CHECK(has(execute([](auto&, context& c) { c.effect(run{}); }), refused, "no effect run"));
  CHECK(has(execute([](auto&, context& c) { c.publish(run{}); }), refused, "event type is point"));
  CHECK(has(execute([](auto&, context& c) { c.send<scripted>("", run{}); }),
            error_code::invalid_argument, "the receiver's key has 0 bytes"));
  CHECK(has(execute([](auto&, context& c) { c.table<int>("t").put(std::string(1025, 'k'), 1); }),
            error_code::invalid_argument, "a key of table t has 1025 bytes"));
  CHECK(has(execute([](scripted& self, context&) { self.text.resize(value_bytes_max); }),
            error_code::too_large, "the actor's state (scripted) has"));
  CHECK(backend.actions.empty());
}

TEST_CASE_METHOD(fixture, "an error that a handler returns never asks the caller to retry") {
  scripted::script = [](scripted&, context&) {
    return troupe::raft::unexpected(troupe::error{error_code::no_leader, "passed on", {}});
  };
  CHECK(has(handle("run", {.message = encoded_defaults}), error_code::refused, "passed on"));
}

TEST_CASE_METHOD(fixture, "a response handler receives the request's ID and its value or error") {
  const auto text_after = [&](const handler_input& input) {
    return decode_value<scripted>(handle("response_of<int32>", input)->state)->text;
  };
  CHECK(text_after({.message = encode_value(-5), .request_id = 9}) == "9: -5");
  CHECK(text_after({.request_id = 8, .failure = {error_code::refused, "no", {}}}) == "8: no");
}

TEST_CASE_METHOD(fixture, "migrate reads retired fields, and runs only for an older stored actor") {
  const auto stored = encode_value(scripted{"", 3});
  const auto size_after = [&](std::uint32_t from) {
    const auto output =
        handle("count", {.state = stored, .message = encoded_defaults, .migrate_from = from});
    CHECK(output->state.empty());
    return *decode_value<int>(output->response);
  };
  CHECK(size_after(0) == 0);
  CHECK(size_after(2) == 6);
}

TEST_CASE_METHOD(fixture, "a table stores typed rows, and a scan decodes each one afresh") {
  CHECK(execute([](scripted&, context& c) {
    auto points = c.table<point>("points");
    for (const auto* key : {"a", "c", "d", "e", "f"}) points.put(key, {});
    points.put("b", {7, 8});
    points.erase("d");
    CHECK(points.get("b")->y == 8);
    CHECK_FALSE(points.get("d"));
    std::string seen;
    std::as_const(c).table<point>("points").scan("b", [&](std::string_view key, const point& p) {
      seen += std::string(key) + std::to_string(p.x);
      return key != "e";
    });
    CHECK(seen == "b7c1e1");
  }));
  CHECK(has(execute([](auto&, context& c) { static_cast<void>(c.table<int>("points").get("b")); }),
            error_code::invalid_argument, "the stored row is not a valid int32"));
}

TEST_CASE_METHOD(fixture, "an effect fails permanently only where a retry cannot help") {
  const auto attempt = [&](int kind) {
    return app->find_effect("mail")->run(encode_value(mail{kind}), {.key = "stable"});
  };
  CHECK(*decode_value<std::string>(*attempt(0)) == "stable");
  CHECK(has(attempt(1), error_code::refused, "no such address"));
  CHECK_THROWS_AS(attempt(2), std::runtime_error);
  CHECK(has(attempt(3), error_code::too_large, "the response"));
}

struct badly_named {
  int n = 0;
  TROUPE_NAMED_FIELDS(badly_named, "named", "a/b", n)
};

struct hides_a_twin {
  struct twin {
    TROUPE_NAMED_FIELDS(twin, "point")
  };
  point first;
  std::vector<twin> second;
  TROUPE_FIELDS(hides_a_twin, first, second)
};

TEST_CASE("an app with a bad name, version or struct has no definition") {
  const auto fails = [](const troupe::app& tried, std::string_view text) {
    return has(tried.definition(), error_code::invalid_argument, text);
  };
  CHECK(fails(troupe::app("a b").actors<outsider>(), "app 'a b': the name is invalid"));
  CHECK(fails(troupe::app("a"), "no actor types"));
  CHECK(fails(troupe::app("a", {.version = 1, .oldest_version = 2}).actors<outsider>(),
              "oldest_version is 2"));
  CHECK(fails(troupe::app("a", {.idempotency_key_ttl = 0s}).actors<outsider>(), "ttl is 0 ms"));
  CHECK(fails(troupe::app("a").actors<outsider>().actors<outsider>(), "'outsider' is added twice"));
  CHECK(fails(troupe::app("a").actors<badly_named>(), "field 'named.a/b' has an invalid name"));
  CHECK(fails(troupe::app("a").actors<hides_a_twin>(), "two structs are named 'point'"));
}

}  // namespace typed_tests::handlers
