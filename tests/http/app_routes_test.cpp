// Permissions for actors, and the routes for dead letters in front of a scripted app.
#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "durable/workflow/messages.hpp"
#include "http/access/guard.hpp"
#include "http/actors/actor_calls.hpp"
#include "http/actors/actor_events.hpp"
#include "http/actors/actors_extension.hpp"
#include "http/actors/app_administration.hpp"
#include "http/actors/run_wait.hpp"
#include "http/wire/request_subject.hpp"
#include "troupe/actor.hpp"

namespace app_routes_test {

using namespace troupe;

namespace {

struct ring {
  int times = 0;
  TROUPE_FIELDS(ring, times)
};

struct verse {
  std::string text = std::string(10'000, 'x');
  TROUPE_FIELDS(verse, text)
};

struct sing {
  TROUPE_FIELDS(sing)
};

struct song {
  std::vector<verse> verses;
  TROUPE_FIELDS(song, verses)
};

struct bell {
  TROUPE_FIELDS(bell)
  using api = troupe::list<ring, sing, song>;
  using event = song;
  void on(troupe::context&, const song&) {}
  void on(troupe::context&, ring) {}
  std::vector<verse> on(troupe::context&, sing) { return std::vector<verse>(1'000); }
};

class scripted_app final : public durable::hosted_app {
 public:
  explicit scripted_app(int shards = 1)
      : definition_(troupe::app("tower").actors<bell>().shards(shards).definition().value()) {}

  [[nodiscard]] const durable::app_definition& definition() const override { return *definition_; }
  [[nodiscard]] std::shared_ptr<const durable::schema> active_schema(std::uint32_t) const override {
    return {definition_, &definition_->schema};
  }
  [[nodiscard]] bool leads_a_shard() const override { return true; }
  [[nodiscard]] bool knows_schema(std::uint32_t) const override { return has_schema; }
  void fetch_schema(std::uint32_t, std::chrono::milliseconds timeout,
                    std::function<void(error)> done) override {
    fetch_timeouts.push_back(timeout);
    done({});
  }
  void survey(std::function<void(std::vector<durable::shard_report>)> done) override { done({}); }
  void propose(std::uint32_t shard, const durable::shard_command& command, const propose_options&,
               completion done) override {
    commands.push_back(command);
    commanded_shards.push_back(shard);
    if (answer_command) return done(answer_command(shard, command));
    if (std::holds_alternative<durable::call_command>(command)) {
      return done(troupe::response{raft::bytes(encode_reply(called)), {}, {}});
    }
    done(troupe::response{raft::bytes(encode_reply(durable::shard_status{})), {}, {}});
  }
  void query(std::uint32_t shard, const durable::shard_query& query, const query_options& options,
             completion done) override {
    levels.push_back(options.consistency);
    queries.push_back(query);
    if (answer_query) return done(answer_query(shard, query));
    done(troupe::response{raft::bytes(encode_reply(dead_letters)), {}, {}});
  }
  std::function<void()> poll(const std::string&, const durable::poll_query&, const query_options&,
                             completion done) override {
    done(troupe::response{raft::bytes(encode_reply(polled)), {}, {}});
    return {};
  }
  [[nodiscard]] durable::app_report report() const override { return {}; }
  void release_polls() override {}

  std::function<result(std::uint32_t shard, const durable::shard_query&)> answer_query;
  std::function<result(std::uint32_t shard, const durable::shard_command&)> answer_command;
  bool has_schema = true;
  std::vector<std::chrono::milliseconds> fetch_timeouts;
  std::vector<std::uint32_t> commanded_shards;
  durable::work_reply dead_letters;
  durable::poll_reply polled;
  durable::call_reply called;
  std::vector<durable::shard_command> commands;
  std::vector<durable::shard_query> queries;
  std::vector<consistency> levels;  ///< of the queries

 private:
  std::shared_ptr<const durable::app_definition> definition_;
};

struct direct_exchange final : http::exchange, http::answers_aside {
  [[nodiscard]] const http::request& request() const override { return sent; }
  void respond(http::response answer) override { received = std::move(answer); }
  void post(std::function<void()> work) override { work(); }
  void post_aside(std::function<void()> work) override {
    ++jobs_aside;
    work();
  }
  bool try_post_aside(std::function<void()> work) override {
    if (has_worker) post_aside(std::move(work));
    return has_worker;
  }

  int jobs_aside = 0;
  bool has_worker = true;
  http::request sent;
  http::response received{0, {}, {}, {}};
};

http::app_source source_of(const std::shared_ptr<scripted_app>& app) {
  http::app_source apps;
  apps.find = [app](const std::string&) -> http::app_ptr { return app; };
  apps.check_start = [](const std::string&, const auto& done) { done({}); };
  return apps;
}

http::response send_to(const std::shared_ptr<scripted_app>& app, std::string_view method,
                       std::string_view path, std::string_view query) {
  http::router routes;
  http::add_app_routes(routes, source_of(app));
  const auto call = std::make_shared<direct_exchange>();
  call->sent = {method, path, query, {}, {}, {}};
  routes.route(call);
  return call->received;
}

/// 10,000 bytes of JSON for each verse.
std::string song_of(std::size_t verses) {
  return durable::encode_value(song{std::vector<verse>(verses)});
}

std::shared_ptr<direct_exchange> call_sing(std::size_t verses, bool has_worker = true) {
  const auto app = std::make_shared<scripted_app>();
  app->called.value = durable::encode_value(std::vector<verse>(verses));
  auto call = std::make_shared<direct_exchange>();
  call->sent = {"POST", "/actors/v1/tower/bell/north/sing", {}, {}, {}, {}};
  call->has_worker = has_worker;
  const http::guard unused(nullptr, http::guard::wording{});
  http::call_actor(call, app, http::parse_actor_path(call->sent).value(), unused);
  return call;
}

}  // namespace

TEST_CASE("the wait for a shard's schema ends with the request's timeout") {
  const auto app = std::make_shared<scripted_app>();
  app->has_schema = false;
  http::router routes;
  const http::guard unused(nullptr, http::guard::wording{});
  http::actors_extension(source_of(app)).add_routes(routes, unused);
  const auto call = std::make_shared<direct_exchange>();
  call->sent = {"POST", "/actors/v1/tower/bell/north/sing", "timeout_ms=250", {}, {}, {}};
  app->called.value = durable::encode_value(std::vector<verse>());
  routes.route(call);
  CHECK(app->fetch_timeouts == std::vector{std::chrono::milliseconds{250}});
}

TEST_CASE("a request for a missing app needs a slot before it waits for the directory") {
  struct limited_exchange final : http::exchange, http::takes_slot_in_route {
    [[nodiscard]] const http::request& request() const override { return sent; }
    void respond(http::response /*answer*/) override {}
    void post(std::function<void()> work) override { work(); }
    [[nodiscard]] bool take_slot_for(std::string_view /*group*/) override { return has_slot; }

    bool has_slot = false;
    http::request sent{"POST", "/actors/v1/tower/bell/north/sing", {}, {}, {}, {}};
  };
  bool has_waited = false;
  auto apps = source_of(nullptr);
  apps.explain_missing = [&](const std::string&, const auto&) { has_waited = true; };
  http::router routes;
  const http::guard unused(nullptr, http::guard::wording{});
  http::actors_extension(apps).add_routes(routes, unused);
  const auto call = std::make_shared<limited_exchange>();
  call->has_slot = GENERATE(false, true);
  routes.route(call);
  CHECK(has_waited == call->has_slot);
}

TEST_CASE("an ended run's status needs a read barrier only if the replica has not seen the end") {
  const durable::event_cursor end{1, 2, 4};
  const auto local = GENERATE(durable::event_cursor{1, 2, 4}, durable::event_cursor{1, 2, 3},
                              durable::event_cursor{1, 9, 4}, durable::event_cursor{0, 2, 4});
  const auto in_phase = [](const char* phase) {
    return durable::encode_value(durable::run_event{phase, {}});
  };
  const auto app = std::make_shared<scripted_app>();
  app->polled = {.events = {{in_phase("completed"), end}}, .cursor = end};
  // A lagging replica may have an earlier run with the same key.
  const std::vector<durable::call_reply> replies{
      {.value = in_phase("running"), .cursor = {1, 2, 3}, .revision = 2},
      {.value = in_phase(local == end ? "completed" : "failed"), .cursor = local, .revision = 1},
      {.value = in_phase("completed"), .cursor = end, .revision = 3}};
  app->answer_query = [&](std::uint32_t, const durable::shard_query&) -> result {
    return troupe::response{raft::bytes(encode_reply(replies.at(app->queries.size() - 1))), {}, {}};
  };
  std::string status;
  const http::guard unused(nullptr, http::guard::wording{});
  http::wait_for_run(std::make_shared<direct_exchange>(), app, {{"bell", "north"}, "status"}, {},
                     std::chrono::seconds{60}, unused, [&](const result& r) {
                       status = http::reply_in<durable::call_reply>(r.value()).value;
                     });
  CHECK(status == in_phase("completed"));
  std::vector expected{consistency::linearizable, consistency::local};
  if (local != end) expected.push_back(consistency::linearizable);
  CHECK(app->levels == expected);
}

TEST_CASE("a permission covers either actors or Nacos data, never both") {
  const auto covers = [](std::string_view granted, const http::resource& touched) {
    return http::resource_pattern::parse(granted).value().covers(touched);
  };
  const http::resource actor{"@actor", "shop", "order/a:config/b", true};
  const http::resource configuration{"@actor", "shop", "config/b"};
  CHECK(covers("@actor:*:*", actor));
  CHECK(covers("@actor:shop:order/a:config/b", actor));
  CHECK_FALSE(covers("@actor:bank:*", actor));
  CHECK_FALSE(covers("*:*:*", actor));
  CHECK_FALSE(covers("@*:*:*", actor));
  CHECK_FALSE(covers("@actor:*:*", configuration));
  CHECK(covers("*:*:*", configuration));
  for (const auto* malformed : {"@actor", "@actor:shop", "shop"}) {
    CHECK_FALSE(http::resource_pattern::parse(malformed));
  }
}

TEST_CASE("dead letters are listed with their reason, even if the payload cannot be decoded") {
  const auto app = std::make_shared<scripted_app>();
  durable::work_item letter{.actor = {"bell", "north"},
                            .sender = {"bell", "south"},
                            .name = "ring",
                            .payload = durable::encode_value(ring{3}),
                            .dead_letter_id = 7,
                            .reason = {error_code::refused, "cracked", {}},
                            .can_retry = true};
  app->dead_letters = {{letter}, 12, true};
  letter.payload = "not msgpack";
  app->dead_letters.items.push_back(letter);

  const auto listed = send_to(app, "GET", "/admin/v1/apps/tower/dead-letters", "from=5&limit=2");
  REQUIRE(listed.status == 200);
  const auto& sent = std::get<durable::dead_letters_query>(app->queries.at(0));
  CHECK(sent.from == 5);
  CHECK(sent.limit == 2);
  const auto page = nlohmann::json::parse(listed.body);
  CHECK(page.at("next") == 12);
  CHECK(page.at("items").at(0) == nlohmann::json::parse(R"({
      "id": 7, "kind": "message", "name": "ring", "value": {"times": 3}, "can_retry": true,
      "actor": {"type": "bell", "key": "north"}, "sender": {"type": "bell", "key": "south"},
      "reason": {"code": "refused", "message": "cracked"}, "time_ms": 0, "failed_ms": 0})"));
  CHECK(page.at("items").at(1).at("value").is_null());
}

TEST_CASE("retry and drop resolve the dead letter that they name, and need a valid ID") {
  const auto app = std::make_shared<scripted_app>();
  CHECK(send_to(app, "POST", "/admin/v1/apps/tower/drop", "").status == 400);
  CHECK(send_to(app, "POST", "/admin/v1/apps/tower/drop", "id=-1").status == 400);
  CHECK(send_to(app, "POST", "/admin/v1/apps/tower/retry", "id=7").status == 200);
  CHECK(send_to(app, "POST", "/admin/v1/apps/tower/drop", "id=8").status == 200);
  REQUIRE(app->commands.size() == 2);
  const auto& retried = std::get<durable::resolve_command>(app->commands[0]);
  const auto& dropped = std::get<durable::resolve_command>(app->commands[1]);
  CHECK((retried.id == 7 && retried.retry));
  CHECK((dropped.id == 8 && !dropped.retry));
}

TEST_CASE("a dead letter is resolved in its own shard, and an app is started in all of them") {
  const auto app = std::make_shared<scripted_app>(4);
  CHECK(send_to(app, "POST", "/admin/v1/apps/tower/retry", "id=7").status == 200);
  CHECK(send_to(app, "POST", "/admin/v1/apps/tower/start", "").status == 200);
  CHECK(app->commanded_shards == std::vector<std::uint32_t>{3, 0, 1, 2, 3});
}

TEST_CASE("an operation with an empty, unknown, repeated or missing parameter changes nothing") {
  const auto app = std::make_shared<scripted_app>();
  const std::vector<std::pair<std::string, std::string>> requests{
      {"drop", "name="},
      {"drop", "type=bell&key="},
      {"drop", "type=bell&kye=north"},
      {"drop", "name=ring&name=sing"},
      {"drop", "all=false"},
      {"drop", "all=true&name=ring"},
      {"retry", "id=7&name=ring"},
      {"resume", "type=bell&key=north"},
      {"pause", "type="},
      {"pause", "type=bell&key=north"},
      {"resume-actor", ""},
      {"purge-actor", "type=bell&key=north&timer=t"},
      {"cancel-timer", "type=bell&key=north"},
      {"cancel-effect", "id=x"},
  };
  for (const auto& [route, query] : requests) {
    INFO(route << '?' << query);
    CHECK(send_to(app, "POST", "/admin/v1/apps/tower/" + route, query).status == 400);
  }
  CHECK(app->commands.empty());
}

TEST_CASE("a bulk retry pages through every shard, and reports its count if one fails") {
  const auto app = std::make_shared<scripted_app>(4);
  error failure;
  app->answer_command = [&](std::uint32_t shard, const durable::shard_command& command) -> result {
    const auto& page = std::get<durable::resolve_all_command>(command);
    CHECK((page.retry && page.filter.reason == "a b"));
    const bool is_first = page.from == 0;
    CHECK(page.until == (is_first ? 0 : 100 + shard));
    if (shard == 1 && !is_first && failure.code != error_code::ok) return raft::unexpected(failure);
    const durable::control_reply done{10, 1, 50, 100 + shard, is_first};
    return troupe::response{raft::bytes(encode_reply(done)), {}, {}};
  };
  const auto retry = [&] {
    return send_to(app, "POST", "/admin/v1/apps/tower/retry", "reason=a+b");
  };
  CHECK(retry().body == R"({"count":80,"skipped":8})");

  failure.code = error_code::no_leader;
  const auto stopped = retry();
  CHECK(stopped.status == 503);
  const auto summary = nlohmann::json::parse(stopped.body);
  CHECK(summary.at("count") == 70);
  CHECK(summary.at("unfinished_shards") == nlohmann::json::array({1}));
  CHECK(summary.at("retriable") == false);
  failure.code = error_code::outcome_unknown;
  CHECK_THAT(retry().body, Catch::Contains("at least 70 dead letters"));
}

TEST_CASE("paused actors are listed by reason and age") {
  using durable::pause_reason;
  const auto app = std::make_shared<scripted_app>(4);
  app->answer_query = [](std::uint32_t shard, const durable::shard_query& /*query*/) -> result {
    const durable::backlog one{
        .actor = {"bell", std::to_string(shard)},
        .pause = shard == 1 ? pause_reason::by_operator : pause_reason::own_sends,
        .paused_ms = 100 - shard};
    return troupe::response{raft::bytes(encode_reply(durable::paused_reply{{one}})), {}, {}};
  };
  const auto listed = send_to(app, "GET", "/admin/v1/apps/tower/paused", "limit=1");
  const auto items = nlohmann::json::parse(listed.body).at("items");
  REQUIRE(items.size() == 2);
  CHECK(items.at(0).at("pause").at("reason") == "operator");
  CHECK(items.at(1).at("actor").at("key") == "3");
}

TEST_CASE("pages of dead letters from several shards have every item once, in the order of IDs") {
  const std::vector<std::uint64_t> ids{1, 2, 4, 5, 8, 9, 12, 16, 20, 23, 41};
  const std::size_t shard_page_max = GENERATE(1, 2, 100);  // as if the payloads were large
  const auto app = std::make_shared<scripted_app>(4);
  app->answer_query = [&](std::uint32_t shard, const durable::shard_query& query) -> result {
    const auto& asked = std::get<durable::dead_letters_query>(query);
    durable::work_reply page;
    for (const auto id : ids) {
      if (id < asked.from || durable::shard_of_id(id, 4) != shard) continue;
      page.has_more = page.items.size() == std::min<std::size_t>(asked.limit, shard_page_max);
      page.next = page.has_more ? id : id + 1;
      if (page.has_more) break;
      page.items.push_back({.dead_letter_id = id, .reason = {error_code::refused, {}, {}}});
    }
    return troupe::response{raft::bytes(encode_reply(page)), {}, {}};
  };
  std::vector<std::uint64_t> listed;
  for (nlohmann::json from = 0; !from.is_null() && listed.size() <= ids.size();) {
    const auto page = nlohmann::json::parse(
        send_to(app, "GET", "/admin/v1/apps/tower/dead-letters", "limit=3&from=" + from.dump())
            .body);
    REQUIRE((!page.at("items").empty() && page.at("items").size() <= 3));
    for (const auto& item : page.at("items")) listed.push_back(item.at("id"));
    from = page.at("next");
  }
  CHECK(listed == ids);

  app->answer_query = [](std::uint32_t shard, const auto&) -> result {
    if (shard == 1) return raft::unexpected(error{error_code::no_leader, {}, {}});
    return troupe::response{raft::bytes(encode_reply(durable::work_reply{})), {}, {}};
  };
  CHECK(send_to(app, "GET", "/admin/v1/apps/tower/dead-letters", "").status == 503);
}

TEST_CASE("a count of dead letters gives the ends to which a resolution is limited") {
  const auto app = std::make_shared<scripted_app>(2);
  app->answer_query = [](std::uint32_t shard, const durable::shard_query& query) -> result {
    const bool is_first = std::get<durable::dead_letters_query>(query).from == 0;
    durable::work_reply page{.next = (is_first ? 10U : 20U) + shard, .has_more = is_first};
    auto& letter = page.items.emplace_back();
    letter.name = is_first ? "ring" : "sing";
    letter.dead_letter_id = 2;
    letter.reason.code = error_code::refused;
    letter.can_retry = shard == 0;
    return troupe::response{raft::bytes(encode_reply(page)), {}, {}};
  };
  app->answer_command = [](std::uint32_t, const durable::shard_command&) -> result {
    return troupe::response{raft::bytes(encode_reply(durable::control_reply{})), {}, {}};
  };
  const auto* const count = "/admin/v1/apps/tower/dead-letter-count";
  CHECK(send_to(app, "GET", count, "name=sing").body ==
        R"({"count":2,"can_retry":1,"until":"20.21"})");
  for (const auto* incomplete : {"", "name=", "name=sing&type=", "nam=sing"}) {
    CHECK(send_to(app, "GET", count, incomplete).status == 400);
  }
  const auto* const drop = "/admin/v1/apps/tower/drop";
  for (const auto* wrong : {"all=true&until=20", "all=true&until=20.0", "all=true&until=20."}) {
    CHECK(send_to(app, "POST", drop, wrong).status == 400);
  }
  CHECK(send_to(app, "POST", drop, "name=sing&until=20.21").status == 200);
  REQUIRE(app->commands.size() == 2);
  CHECK(std::get<durable::resolve_all_command>(app->commands.at(1)).until == 21);
}

TEST_CASE("an operator's command gets its idempotency key once the shards can store it") {
  const auto level = GENERATE(codec::oldest_live_level, codec::newest_group_level);
  const auto app = std::make_shared<scripted_app>();
  app->answer_command = [](std::uint32_t, const durable::shard_command&) -> result {
    return troupe::response{raft::bytes(encode_reply(durable::control_reply{})), {}, {}};
  };
  auto apps = source_of(app);
  apps.level = [level] { return level; };
  http::router routes;
  http::add_app_routes(routes, apps);
  const auto call = std::make_shared<direct_exchange>();
  call->sent = {"POST", "/admin/v1/apps/tower/delete-actor", "type=bell&key=a", {}, {}, {}};
  call->sent.headers.emplace_back("Idempotency-Key", "once");
  routes.route(call);
  CHECK(call->received.status == 200);
  CHECK(std::get<durable::control_command>(app->commands.at(0)).idempotency_key ==
        (level == codec::oldest_live_level ? "" : "once"));
}

TEST_CASE("a command whose response is too large as JSON is reported as applied") {
  const auto call = call_sing(1'000);
  CHECK(call->received.status == 500);
  const auto failure = nlohmann::json::parse(call->received.body);
  CHECK(failure.at("code") == "outcome_unknown");
  CHECK(failure.at("retriable") == false);
  CHECK_THAT(call->received.body, Catch::Contains("was applied, but its response is too large") &&
                                      Catch::Contains("8388608"));
}

TEST_CASE("a response that is long as JSON is written on a worker, however short its bytes") {
  CHECK(call_sing(6)->jobs_aside == 0);
  const auto large = call_sing(7);
  CHECK(large->jobs_aside == 1);
  CHECK(nlohmann::json::parse(large->received.body).size() == 7);
  // Not `overloaded`, after which a client would run the command again.
  CHECK(nlohmann::json::parse(call_sing(7, false)->received.body).at("code") == "outcome_unknown");
}

TEST_CASE("a page of dead letters shows no more values once its JSON limit is reached") {
  const auto app = std::make_shared<scripted_app>();
  app->dead_letters.items.assign(3,
                                 {.actor = {"bell", "a"}, .name = "song", .payload = song_of(500)});
  const auto listed = send_to(app, "GET", "/admin/v1/apps/tower/dead-letters", "");
  CHECK(listed.body.size() < 5'100'000);
  CHECK_THAT(listed.body.substr(listed.body.size() - 300),
             Catch::Contains(R"("value":null},{)") && Catch::EndsWith(R"("value":null}]})"));
}

TEST_CASE("a page of events ends before the JSON limit, and names the cursor after a huge event") {
  const auto app = std::make_shared<scripted_app>();
  const auto poll = [&] {
    auto call = std::make_shared<direct_exchange>();
    call->sent = {"GET", "/actors/v1/tower/bell/north/events", "cursor=0-0-0", {}, {}, {}};
    const http::guard unused(nullptr, http::guard::wording{});
    http::watch_actor(call, app, http::parse_actor_path(call->sent).value(), unused);
    return call;
  };
  app->polled.events = {{song_of(7), {1, 1, 1}}, {song_of(835), {1, 1, 2}}};
  app->polled.cursor = {1, 1, 9};
  const auto first = poll();
  const auto page = nlohmann::json::parse(first->received.body);
  CHECK(page.at("events").size() == 1);
  CHECK(page.at("cursor") == "1-1-1");

  app->polled.events = {{song_of(1'000), {1, 1, 3}}};
  const auto huge = poll()->received;
  CHECK(huge.status == 413);
  CHECK_THAT(huge.body, Catch::Contains("watch from cursor 1-1-3"));
}

}  // namespace app_routes_test
