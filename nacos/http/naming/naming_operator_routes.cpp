// What operators see and turn: switches, state of the naming part, the log.
// nacos/behaviour#switches; `ops` is another name for `operator`.
#include <spdlog/spdlog.h>

#include <utility>

#include "http/dialect/boolean_words.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/long_answer.hpp"
#include "nacos/http/naming/naming_handler.hpp"
#include "nacos/http/naming/naming_routes.hpp"
#include "nacos/http/naming/switches_json.hpp"
#include "nacos/operations/naming_services.hpp"
#include "nacos/operations/naming_writes.hpp"
#include "nacos/state/naming/naming_switch_messages.hpp"

namespace troupe::http {

namespace {

namespace told = processors::naming;
using json = nlohmann::ordered_json;

class operator_api : public std::enable_shared_from_this<operator_api> {
 public:
  operator_api(view_ptr view, naming_services services, const server_options& options)
      : services_(std::move(services)), writes_(std::move(view), options) {}

  void add_to(router& routes);

 private:
  void show_switches(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void turn_switch(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void metrics(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  [[nodiscard]] json figures() const;
  void pushes(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void log_level(const exchange_ptr&, const naming_parameters&, const naming_dialect&);

  naming_services services_;
  naming_writes writes_;
};

void operator_api::add_to(router& routes) {
  const auto add = adding_to(routes, shared_from_this(), read_by);
  for (const auto v : {naming_version::v1, naming_version::v2}) {
    for (const auto* alias : {"/ns/operator", "/ns/ops"}) {
      const auto base = std::string(v == naming_version::v1 ? "/nacos/v1" : "/nacos/v2") + alias;
      add("GET", base + "/switches", v, &operator_api::show_switches);
      add("PUT", base + "/switches", v, &operator_api::turn_switch);
      add("GET", base + "/metrics", v, &operator_api::metrics);
      add("GET", base + "/push/state", v, &operator_api::pushes);
      add("PUT", base + "/log", v, &operator_api::log_level);
    }
  }
}

// ---- switches ----------------------------------------------------------------------------------

void operator_api::show_switches(const exchange_ptr& call, const naming_parameters&,
                                 const naming_dialect& says) {
  call->respond(says.data(switches_json(*services_.switches->now())));
}

/// The switches know the words true and false alone, and have to: all nodes must take the same.
std::string_view known_to_switches(told::switches tried, std::string_view entry,
                                   std::string_view value) {
  const auto flag = read_boolean(value);
  if (!flag || told::set_switch(tried, entry, value)) return value;
  const std::string_view known = *flag ? "true" : "false";
  return told::set_switch(tried, entry, known) ? known : value;
}

void operator_api::turn_switch(const exchange_ptr& call, const naming_parameters& p,
                               const naming_dialect& says) {
  const auto entry = p.find("entry");
  if (!entry) return call->respond(says.missing("entry"));
  // A blank value is one: it ends what was overridden.
  const auto sent = p.as_sent("value");
  if (!sent) return call->respond(says.missing("value"));
  // Of servers before 2.0, in many tutorials; it does nothing since.
  if (*entry == "serverMode") return call->respond(says.done());
  told::switches tried = *services_.switches->now();
  const auto value = known_to_switches(tried, *entry, trimmed(*sent));
  if (const auto set = told::set_switch(tried, *entry, value); !set) {
    return call->respond(says.refused(nacos_code::parameter_validate_error, set.error()));
  }
  if (p.flag("debug").value_or(false)) {
    static_cast<void>(services_.switches->turn_here(*entry, value));
    return call->respond(says.done());
  }
  const told::write_switch c{*entry, value, writes_.stamp()};
  writes_.propose(
      call, switches_group, told::encode(c), [call, says] { call->respond(says.done()); },
      [says](const error& why) { return says.failed(why, switches_group); });
}

// ---- state -------------------------------------------------------------------------------------

std::string status_word(const told::switches& s) {
  return s.overridden_server_status.empty() ? "UP" : s.overridden_server_status;
}

/// Clients ask it to learn whether the server is well: `status` must be there.
void operator_api::metrics(const exchange_ptr& call, const naming_parameters& p,
                           const naming_dialect& says) {
  if (p.flag("onlyStatus").value_or(true)) {
    return call->respond(says.data(json{{"status", status_word(*services_.switches->now())}}));
  }
  post_aside(
      call, [self = shared_from_this(), call, says] { call->respond(says.data(self->figures())); });
}

json operator_api::figures() const {
  const auto counts = services_.catalogue->counts();
  const auto clients = services_.catalogue->clients();
  const auto ephemeral = std::count_if(clients.begin(), clients.end(),
                                       [](const auto& id) { return id.ends_with("#true"); });
  const auto persistent = std::count_if(clients.begin(), clients.end(),
                                        [](const auto& id) { return id.ends_with("#false"); });
  const auto subscribed = pushes_of(services_);
  return json{{"status", status_word(*services_.switches->now())},
              {"serviceCount", counts.services},
              {"instanceCount", counts.instances},
              {"subscribeCount", subscribed.subscriptions},
              {"responsibleInstanceCount", counts.ephemeral_instances},
              {"clientCount", clients.size() + subscribed.subscribers},
              {"connectionBasedClientCount", services_.clients ? services_.clients->count() : 0},
              {"ephemeralIpPortClientCount", ephemeral},
              {"persistentIpPortClientCount", persistent},
              {"responsibleClientCount", ephemeral}};
}

void operator_api::pushes(const exchange_ptr& call, const naming_parameters&,
                          const naming_dialect& says) {
  const auto c = pushes_of(services_);
  call->respond(says.data(json{{"succeed", c.acked},
                               {"total", c.pushed},
                               {"failed", c.failed},
                               {"repeated", c.repeated},
                               {"skipped", c.skipped},
                               {"avgPushCost", c.acked == 0 ? 0 : c.cost_ms_total / c.acked},
                               {"maxPushCost", c.cost_ms_max},
                               {"subscribers", c.subscribers},
                               {"subscriptions", c.subscriptions}}));
}

/// Of this node, until it ends; loggers of Nacos's names do not exist here: all are one.
void operator_api::log_level(const exchange_ptr& call, const naming_parameters& p,
                             const naming_dialect& says) {
  const auto wanted = p.find("logLevel");
  if (!wanted) return call->respond(says.missing("logLevel"));
  std::string lower(*wanted);
  for (auto& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  const auto level = spdlog::level::from_str(lower);
  if (level == spdlog::level::off && lower != "off") {
    return call->respond(says.refused(
        nacos_code::parameter_validate_error,
        "logLevel: '" + lower + "' is not one of trace, debug, info, warn, error, critical, off"));
  }
  spdlog::set_level(level);
  call->respond(says.done());
}

}  // namespace

void add_naming_operator_routes(router& routes, const view_ptr& view, const naming_services& naming,
                                const server_options& options) {
  std::make_shared<operator_api>(view, naming, options)->add_to(routes);
}

}  // namespace troupe::http
