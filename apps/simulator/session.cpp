#include "apps/simulator/session.hpp"

#include <algorithm>
#include <istream>
#include <ostream>
#include <stdexcept>

namespace troupe::simulated {
namespace {

using std::chrono::milliseconds;

constexpr int simulator_protocol = 1;
constexpr std::int64_t first_day_ms = 1'893'456'000'000;  // of 2030
/// The clocks count nanoseconds in 64 bits.
constexpr std::int64_t last_day_ms = 7'258'118'400'000;  // 2200

/// No std::exception, so that nothing takes it for the failure of a command.
struct input_ended {};

std::int64_t number_in(const nlohmann::json& command, const char* name, std::int64_t otherwise,
                       std::int64_t lowest, std::int64_t highest) {
  const auto value = command.value(name, otherwise);
  if (value >= lowest && value <= highest) return value;
  throw std::invalid_argument(std::string(name) + " is " + std::to_string(value) + "; use " +
                              std::to_string(lowest) + " to " + std::to_string(highest));
}

/// The longest pause that a worker's exchange asks for after a failed attempt, or -1.
std::int64_t retry_ms_in(const sent_request& sent) {
  constexpr std::int64_t pause_ms_max = 86'400'000;
  std::int64_t longest = -1;
  if (!sent.target.starts_with("/workers/") || sent.body.find("retry_ms") == std::string::npos) {
    return longest;
  }
  const auto exchange = nlohmann::json::parse(sent.body, nullptr, false);
  if (!exchange.contains("finished")) return longest;
  for (const auto& turn : exchange.at("finished")) {
    if (!turn.contains("append") || !turn.at("append").contains("records")) continue;
    for (const auto& record : turn.at("append").at("records")) {
      longest = std::max(longest, record.value("retry_ms", std::int64_t{-1}));
    }
  }
  return std::min(longest, pause_ms_max);
}

}  // namespace

void session::serve() {
  try {
    for (;;) {
      const auto command = serve_until("explore");
      reply(explore(command));
    }
  } catch (const input_ended&) {
    stop_cluster();
  }
}

session::json session::serve_until(std::string_view last) {
  for (std::string line; std::getline(in_, line);) {
    try {
      auto command = json::parse(line);
      if (command.at("do").get<std::string>() == last) return command;
      reply(execute(command));
    } catch (const std::exception& e) {
      reply({{"error", e.what()}});
    }
  }
  throw input_ended{};
}

void session::reply(const json& body) {
  out_ << body.dump(-1, ' ', false, json::error_handler_t::replace) << '\n' << std::flush;
}

session::json session::execute(const json& command) {
  const std::string name = command.at("do");
  if (name == "run") return run(command);
  if (name == "start") return start(command);
  if (name == "node") return change_node(command);
  if (name == "plan" && exploring_ && !trial_) return begin_plan(command);
  if (name == "leader") {
    const auto leader =
        app_view(cluster()).leader_of(command.value("app", ""), command.value("shard", 0U));
    return {{"node", leader.value()}};
  }
  throw std::invalid_argument("the command " + name + " is not possible here");
}

http_cluster& session::cluster() {
  if (!cluster_) throw std::invalid_argument("no cluster has been started");
  return *cluster_;
}

void session::stop_cluster() {
  trial_.reset();
  skipper_.reset();
  cluster_.reset();
  requests_.clear();
  events_.clear();
  has_events_ = false;
}

// ---- a cluster ---------------------------------------------------------------------------------

session::json session::start(const json& command) {
  if (command.value("protocol", 0) != simulator_protocol) {
    throw std::invalid_argument("this simulator has protocol 1; use the SDK of its release");
  }
  stop_cluster();
  cluster_ = std::make_unique<http_cluster>(
      command.value("seed", std::uint64_t{1}), number_in(command, "nodes", 3, 1, 9),
      milliseconds(number_in(command, "time_ms", first_day_ms, 86'400'000, last_day_ms)),
      command.value("verbose", false));
  skipper_.emplace(*cluster_);
  next_check_ = cluster_->now();
  if (exploring_) {
    exploring_->result->events.start_clock(
        [&world = *cluster_] { return milliseconds(wall_ms(world)); });
  }
  return run({{"until_ms", 0}});
}

void session::emit(json event) {
  events_.push_back(std::move(event));
  has_events_ = true;
}

void session::send(const json& request) {
  const std::uint64_t id = request.at("id");
  sent_request sent{.to = node_id(request.at("node").get<std::uint64_t>()),
                    .client = request.at("client"),
                    .method = request.at("method"),
                    .target = request.at("target"),
                    .body = request.value("body", "")};
  const auto headers = request.value("headers", json::object());
  for (const auto& [name, value] : headers.items()) sent.headers.emplace_back(name, value);
  if (const auto pause = retry_ms_in(sent); pause >= 0) skipper_->expect_retry(milliseconds(pause));
  requests_[id] = cluster_->send(std::move(sent), [this, id](delivery how, const auto& response) {
    if (how != delivery::part) requests_.erase(id);
    if (how == delivery::broken || how == delivery::unreachable) {
      return emit({{"kind", how == delivery::broken ? "broken" : "unreachable"}, {"id", id}});
    }
    auto fields = json::object();
    for (const auto& [name, value] : response.headers) fields[name] = value;
    emit({{"kind", how == delivery::part ? "part" : "response"},
          {"id", id},
          {"status", response.status},
          {"headers", std::move(fields)},
          {"body", response.body}});
  });
}

session::json session::run(const json& command) {
  auto& world = cluster();
  for (const auto& line : command.value("log", json::array())) note(line);
  for (const auto& request : command.value("requests", json::array())) send(request);
  for (const auto& id : command.value("cancel", json::array())) {
    if (const auto sent = requests_.extract(id.get<std::uint64_t>())) world.cancel(sent.mapped());
  }
  for (const auto& client : command.value("closed", json::array())) world.disconnect(client);

  const milliseconds until(number_in(command, "until_ms", 0, 0, last_day_ms));
  const milliseconds until_time(number_in(command, "until_time_ms", last_day_ms, 0, last_day_ms));
  const bool may_skip = command.contains("until_time_ms");
  const bool is_busy = command.value("busy", false);
  const bool stops_when_idle = command.value("until_idle", false);
  while (!has_events_ && world.now() < until && world.wall() < until_time) {
    world.pass(std::min({until - world.now(), until_time - world.wall(),
                         std::max(next_check_ - world.now(), duration{})}),
               has_events_);
    if (has_events_ || world.now() < next_check_) continue;
    next_check_ = world.now() + time_skipper::interval;
    if (trial_ && !trial_->has_ended()) {
      trial_->check(is_busy);
    } else if (!may_skip || is_busy) {
      skipper_->note_activity();
    } else if (skipper_->skip(until_time.count(), !stops_when_idle) && stops_when_idle) {
      emit({{"kind", "idle"}});
    }
  }
  // The SDK's clocks count whole milliseconds.
  world.pass(std::chrono::ceil<milliseconds>(world.now()) - world.now());
  has_events_ = false;
  return {{"now_ms", world.now() / milliseconds{1}},
          {"time_ms", wall_ms(world)},
          {"events", std::exchange(events_, json::array())}};
}

session::json session::change_node(const json& command) {
  auto& world = cluster();
  const node_id id(number_in(command, "node", 0, 1, std::ssize(world.members())));
  const std::string action = command.at("action");
  if (action == "kill") {
    world.kill(id);
  } else if (action == "start") {
    world.restart(id);
  } else if (action == "isolate" || action == "reconnect") {
    world.set_isolated(id, action == "isolate");
  } else {
    throw std::invalid_argument("a node has no action " + action);
  }
  return json::object();
}

}  // namespace troupe::simulated
