#include "tests/cluster/simulation/worker_fleet.hpp"

#include <nlohmann/json.hpp>
#include <utility>

#include "durable/host/hosted_app.hpp"
#include "durable/host/worker_host.hpp"
#include "durable/workers/exchange_json.hpp"
#include "node/worker_apps.hpp"

namespace troupe::simulated {
namespace {

using nlohmann::json;

constexpr std::chrono::milliseconds response_time_max{3'000};

constexpr const char* relay_schema = R"({"actors":{"relay":{
  "fields":{"calls":{"type":"string"},"messages":{"type":"string"}},
  "handlers":{
    "pass_on":{"kind":"api","params":{"text":{"type":"string"},"to":{"type":"string"}}},
    "passed":{"kind":"internal","params":{"text":{"type":"string"}}},
    "show":{"kind":"query","result":{"list":"string"}}}}}})";

/// The handlers of relay_app.cpp.
json run_item(const json& item, json& state) {
  if (item.at("name") == "show") {
    return {{"value", json::array({state.at("calls"), state.at("messages")})}};
  }
  const auto& params = item.at("params");
  const bool is_call = item.at("name") == "pass_on";
  relay_app::record(state.at(is_call ? "calls" : "messages").get_ref<std::string&>(),
                    params.at("text").get<std::string>());
  json result{{"state", state}};
  if (!is_call) return result;
  result["actions"].push_back({{"do", "send"},
                               {"type", "relay"},
                               {"key", params.at("to")},
                               {"name", "passed"},
                               {"params", {{"text", params.at("text")}}}});
  return result;
}

}  // namespace

class worker_fleet::worker : public std::enable_shared_from_this<worker> {
 public:
  worker(worker_fleet& fleet, std::string name)
      : fleet_(fleet), w_(fleet.world_), name_(std::move(name)), is_proxied_(w_.below(2) == 0) {}

  void sleep_until(duration time) { asleep_until_ = time; }

  /// One request at a time. A response that comes after the next request has begun is lost.
  void send() {
    if (asleep_until_ == duration::max()) return;
    const auto up = w_.running();
    if (up.empty() || w_.now() < asleep_until_) return send_after(timeout);
    if (is_proxied_ || !up.contains(node_)) node_ = w_.one_of(up);
    const auto request = ++requests_;
    w_.after(response_time_max, [self = shared_from_this(), request] { self->failed(request); });
    w_.on(node_, [&](const node_access& n) { request_on(n.self, request); });
  }

 private:
  void send_after(duration delay) {
    ++requests_;
    w_.after(delay, [self = shared_from_this()] { self->send(); });
  }

  void failed(std::uint64_t request) {
    if (request != requests_) return;
    node_ = {};
    send_after(timeout / 2);
  }

  [[nodiscard]] std::shared_ptr<durable::worker_host> host_on(node& on) const {
    const auto app = durable::find_app(on, fleet_.app_.name);
    return app ? app->workers() : nullptr;
  }

  void request_on(node& on, std::uint64_t request) {
    const auto host = host_on(on);
    auto app = host ? host->find(registration_) : nullptr;
    if (!app) return enroll(on, request);
    json body{{"worker", name_},
              {"registration", registration_},
              {"capacity", 16},
              {"wait_ms", running_.empty() ? 1'000 : 20},
              {"finished", finished_}};
    body["running"] = running_;
    auto parsed = durable::parse_exchange(body.dump(), [&](const auto&) { return app; });
    if (!parsed || !parsed->problems.empty()) return w_.fail("a node rejects " + body.dump());
    host->exchange(std::move(parsed->request), [self = shared_from_this(), app, request,
                                                sent = finished_.size()](const auto& reply) {
      if (!reply) return self->failed(request);
      self->received(request, sent, json::parse(durable::write_exchange(*app, *reply, {}).json));
    });
  }

  void enroll(node& on, std::uint64_t request) {
    auto described = json::parse(relay_schema);
    described["shards"] = fleet_.app_.shards;
    const auto app = std::make_shared<durable::registration>(
        durable::parse_registration(fleet_.app_.name, described.dump()).value());
    const auto enrolled = [self = shared_from_this(), app,
                           request](const durable::enrolment_outcome& outcome) {
      if (outcome.failure.code != error_code::ok) return self->failed(request);
      self->registration_ = app->name();
      self->fleet_.registration_ = app->instance;
      if (request == self->requests_) self->send_after(timeout / 100);
    };
    groups::register_worker_app(
        on, {fleet_.app_.name, app->shard_count, fleet_.registration_},
        [this, &on, app, enrolled](const groups::registration_result& instance) {
          const auto host = instance ? host_on(on) : nullptr;
          if (!host) return enrolled({{error_code::no_leader, {}, {}}});
          app->instance = *instance;
          host->enroll(app, {{}, name_, !registration_.empty()}, enrolled);
        });
  }

  void received(std::uint64_t request, std::size_t results_sent, const json& response) {
    if (request != requests_) return;
    for (; results_sent > 0; --results_sent) {
      running_.erase(finished_.front().at("id").get<std::string>());
      finished_.erase(0);
    }
    for (const auto& turn : response.at("turns")) run(turn);
    send_after(timeout / 100);
  }

  void run(const json& turn) {
    json done{{"id", turn.at("id")}};
    auto state = turn.at("state");
    for (const auto& item : turn.at("items")) done["results"].push_back(run_item(item, state));
    running_.insert(turn.at("id").get<std::string>());
    w_.after(w_.up_to(timeout / 2),
             [self = shared_from_this(), done] { self->finished_.push_back(done); });
  }

  worker_fleet& fleet_;
  world& w_;
  std::string name_;
  bool is_proxied_;
  node_id node_;
  duration asleep_until_{};
  std::uint64_t requests_ = 0;
  std::string registration_;
  std::set<std::string> running_;  ///< until a node has their results
  json finished_ = json::array();
};

void worker_fleet::start_one() {
  const auto name = "worker-" + std::to_string(workers_.size() + 1);
  world_.note(name + " starts");
  workers_.emplace_back(std::make_shared<worker>(*this, name))->send();
}

void worker_fleet::kill_one() {
  world_.note("a worker is killed");
  workers_.at(killed_++)->sleep_until(duration::max());
}

void worker_fleet::pause_one(duration time) {
  world_.note("a worker is paused");
  workers_.at(killed_)->sleep_until(world_.now() + time);
}

}  // namespace troupe::simulated
