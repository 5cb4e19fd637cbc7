// Waiting for configurations to change, and who waits: nacos/behaviour#configurations,
// #long-polls.
#include <algorithm>
#include <map>

#include "http/access/guard.hpp"
#include "http/dialect/naming_parameters.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/json_body.hpp"
#include "http/wire/long_answer.hpp"
#include "nacos/config/config_tenant.hpp"
#include "nacos/http/config/config_access.hpp"
#include "nacos/http/config/config_bodies.hpp"
#include "nacos/http/config/config_handler.hpp"
#include "nacos/http/config/listening_configs.hpp"

namespace troupe::http {

namespace {

using std::chrono::milliseconds;

/// The client gives up after the time that it names; the answer has to reach it before.
constexpr milliseconds answer_ahead{500};
constexpr milliseconds hang_min{10'000};
/// Nobody asks for more; it bounds how long a client may be held whatever it asks for.
constexpr milliseconds hang_max{600'000};
/// What clients take as a header; the body tells it whatever its length.
constexpr std::size_t header_bytes_max = 4'096;

response poll_answer(const std::string& changed) {
  auto r = plain_text(200, changed.empty() ? "" : changed + "\n");
  forbid_caching(r);
  return r;
}

/// Without the header that asks for patience: what differs now. nacos/behaviour#long-polls.
response short_answer(const std::string& changed) {
  auto r = poll_answer(changed);
  if (changed.size() <= header_bytes_max) {
    r.headers.emplace_back("Probe-Modify-Response-New", changed);
  }
  return r;
}

response end_of_poll(poll_end how, const std::string& changed) {
  if (how == poll_end::refused) return plain_text(503, "too many listeners, try again later");
  return poll_answer(changed);
}

/// Checks access again before it reports a change: the user may have lost it during the wait.
void finish_poll(const guard& access, const exchange_ptr& call, poll_end how,
                 const std::string& changed) {
  if (changed.empty() || call->user().empty()) return call->respond(end_of_poll(how, changed));
  call->post([&access, call, changed] {
    access.admit(call, {access_class::permitted, access_mode::read, touched_configurations},
                 [call, changed] { call->respond(poll_answer(changed)); });
  });
}

/// Answers also who has gone: half of the connection may still be open.
void hang(config_centre& centre, const guard& access, const exchange_ptr& call,
          const std::vector<config_belief>& beliefs, milliseconds patience) {
  const auto id = centre.polls().hang(
      beliefs, reader_of(call->request()), patience,
      [&access, call](poll_end how, const std::string& changed) {
        finish_poll(access, call, how, changed);
      },
      call->user());
  if (id == 0) return;
  call->on_disconnect([polls = centre.polls().weak_from_this(), id, weak = std::weak_ptr(call)] {
    if (const auto held = weak.lock()) held->respond(poll_answer({}));
    if (const auto held = polls.lock()) held->listeners().drop(id);
  });
}

void poll(config_centre& centre, const guard& access, const exchange_ptr& call,
          const config_parameters& p) {
  const auto& r = call->request();
  const auto text = decode_listening(p.text("Listening-Configs"));
  const auto beliefs = read_beliefs(text);
  if (!beliefs) return call->respond(plain_text(400, beliefs.error()));
  const auto& listeners = centre.polls().listeners();
  const auto who = reader_of(r);
  const auto wanted = r.header("Long-Pulling-Timeout");
  if (!wanted) return call->respond(short_answer(listeners.compare(*beliefs, who)));
  const auto timeout = parse_number(trimmed(*wanted), 0, INT32_MAX);
  if (!timeout) {
    return call->respond(
        plain_text(400, "Long-Pulling-Timeout : " + std::string(*wanted) + " is not a number"));
  }
  const auto no_hangup = r.header("Long-Pulling-Timeout-No-Hangup").value_or("");
  if (read_boolean(trimmed(no_hangup)).value_or(false)) {
    return call->respond(poll_answer(listeners.compare(*beliefs, who)));
  }
  hang(centre, access, call, *beliefs,
       std::clamp(milliseconds(*timeout) - answer_ahead, hang_min, hang_max));
}

/// Digests, by address or by "dataId+group+namespace".
using listener_map = std::map<std::string, std::string>;

/// Misspelt as in Nacos: clients read it so.
constexpr const char* listeners_field = "lisentersGroupkeyStatus";

/// Who listens where.
struct listener_sources {
  std::shared_ptr<connected_clients> clients;  ///< may be null
  other_nodes others;
};

struct listener_query {
  const char* type;    ///< "config" or "ip"
  std::string target;  ///< asks another node for its own listeners
  listener_map found;
  std::optional<std::string> tenant{};  ///< of the configurations to show; unset: all
};

/// False if `body` is not a list of listeners.
bool merge_listeners(listener_map& into, const std::string& body) {
  const auto parsed = parse_json(body);
  const auto status = parsed.find(listeners_field);
  if (status == parsed.end() || !status->is_object()) return false;
  for (const auto& [name, md5] : status->items()) {
    if (md5.is_string()) into.emplace(name, md5.get<std::string>());
  }
  return true;
}

/// Of "dataId+group" or "dataId+group+namespace".
std::string_view tenant_in(std::string_view shown) {
  const auto last = shown.rfind('+');
  return last == shown.find('+') ? std::string_view() : shown.substr(last + 1);
}

response listeners_answer(config_dialect d, listener_query q, std::vector<node_response> others) {
  for (auto& other : others) {
    if (other.body && !merge_listeners(q.found, *other.body)) other.body.reset();
  }
  if (q.tenant) {
    std::erase_if(q.found, [&](const auto& each) { return tenant_in(each.first) != *q.tenant; });
  }
  // An ordered object would take quadratic time to fill.
  const bool is_v1 = d == config_dialect::v1;
  nlohmann::json out{{is_v1 ? listeners_field : "listenersStatus", q.found}};
  if (is_v1) {
    out["collectStatus"] = 200;
  } else {
    out["queryType"] = q.type;
    out = {{"code", 0}, {"message", "success"}, {"data", std::move(out)}};
  }
  response r{200,
             out.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace),
             std::string(json_type),
             {}};
  return with_missing_nodes(std::move(r), others);
}

/// Adds the other nodes' listeners, unless the request asks for this node's alone.
void collect(const listener_sources& from, const exchange_ptr& call, const config_parameters& p,
             listener_query q) {
  const auto target = q.target + "&aggregation=false";
  auto answer = [call, d = p.dialect(), q = std::move(q)](std::vector<node_response> others) {
    post_aside(call, [call, d, q, others = std::move(others)] {
      call->respond(listeners_answer(d, q, others));
    });
  };
  if (p.given("aggregation") && !p.is_on("aggregation")) return answer({});
  from.others(target, std::move(answer));
}

/// Who waits for one configuration.
void listeners_of(config_centre& centre, const listener_sources& from, const exchange_ptr& call,
                  const config_parameters& p) {
  const auto key = read_config_key(p);
  if (!key) return call->respond(key.error());
  const auto name = config_key(*key);
  auto addresses = centre.polls().listeners().listeners(name);
  if (from.clients) {
    for (auto& address : from.clients->listeners(name)) addresses.push_back(std::move(address));
  }
  listener_query q{"config",
                   "/nacos/v1/cs/configs/listener?dataId=" + percent_encode(key->data_id) +
                       "&group=" + percent_encode(key->config_group) +
                       "&tenant=" + percent_encode(key->tenant),
                   {}};
  // A client that waits has the current content: otherwise it would have been notified.
  const auto md5 = centre.table().md5(name);
  for (auto& address : addresses) q.found.emplace(std::move(address), md5);
  collect(from, call, p, std::move(q));
}

/// What one address waits for.
void listened_by(config_centre& centre, const listener_sources& from, const exchange_ptr& call,
                 const config_parameters& p) {
  const auto sent = p.require("ip");
  if (!sent) return call->respond(sent.error());
  const auto ip = trimmed(*sent);
  auto keys = centre.polls().listeners().listened_by(ip);
  if (from.clients) {
    for (auto& key : from.clients->listened_by(ip)) keys.push_back(std::move(key));
  }
  listener_query q{"ip", "/nacos/v1/cs/listener?all=true&ip=" + percent_encode(ip), {}};
  if (!p.is_on("all")) q.tenant = p.tenant();
  for (const auto& key : keys) {
    const auto names = config_names(key);
    auto shown = std::string(names.data_id).append("+").append(names.config_group);
    if (!names.tenant.empty()) shown.append("+").append(names.tenant);
    q.found.emplace(std::move(shown), centre.table().md5(key));
  }
  collect(from, call, p, std::move(q));
}

}  // namespace

void add_config_listener_routes(router& routes, const config_centre_ptr& centre,
                                const std::shared_ptr<connected_clients>& clients,
                                const other_nodes& others, const guard& access) {
  const std::string path = "/nacos/v1/cs/configs/listener";
  const auto checked_poll = [&access](auto& c, const auto& call, const auto& p) {
    poll(c, access, call, p);
  };
  routes.add("POST", path,
             [centre, polled = config_route(centre, config_dialect::v1, checked_poll)](
                 const exchange_ptr& call, const std::string& captured) {
               centre->when_agreed(caller_of(call, config_dialect::v1),
                                   [polled, call, captured] { polled(call, captured); });
             });
  const auto add = [&, from = listener_sources{clients, others}](
                       const std::string& at, config_dialect d, decltype(listeners_of)* handle) {
    routes.add("GET", at,
               config_route(centre, d, [from, handle](auto& c, const auto& call, const auto& p) {
                 handle(c, from, call, p);
               }));
  };
  add(path, config_dialect::v1, listeners_of);
  add("/nacos/v1/cs/listener", config_dialect::v1, listened_by);
  add("/nacos/v3/admin/cs/config/listener", config_dialect::v3, listeners_of);
  add("/nacos/v3/admin/cs/listener", config_dialect::v3, listened_by);
}

}  // namespace troupe::http
