// Services as such: made, changed, removed, shown, listed.
// nacos/behaviour#services. Whether a service exists is for the group of persistent instances to
// decide (nacos/behaviour#existence): it is written there first, its settings second, and settings
// without a service show nowhere.
#include <map>
#include <utility>

#include "codec/reply_reasons.hpp"
#include "nacos/http/naming/naming_handler.hpp"
#include "nacos/http/naming/naming_pages.hpp"
#include "nacos/http/naming/naming_routes.hpp"
#include "nacos/http/naming/naming_settings_parameters.hpp"
#include "nacos/operations/naming_services.hpp"
#include "nacos/operations/naming_writes.hpp"
#include "nacos/state/naming/naming_service_messages.hpp"
#include "nacos/state/naming/naming_settings_messages.hpp"
#include "nacos/state/persistent_instances.hpp"
#include "nacos/state/service_metadata.hpp"
#include "processors/wildcard.hpp"

namespace troupe::http {

namespace {

namespace told = processors::naming;
using json = nlohmann::ordered_json;

nacos_code code_of(settings_refusal::about what) {
  return what == settings_refusal::about::selector   ? nacos_code::selector_error
         : what == settings_refusal::about::metadata ? nacos_code::service_metadata_error
                                                     : nacos_code::parameter_validate_error;
}

class service_api : public std::enable_shared_from_this<service_api> {
 public:
  service_api(const view_ptr& view, naming_services services, const server_options& options)
      : services_(std::move(services)),
        writes_(view, options),
        catch_up_(std::make_shared<naming_catch_up>(view, services_)) {}

  void add_to(router& routes);

 private:
  void create(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void change(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void remove(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void show(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void list(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void names(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void selector_types(const exchange_ptr&, const naming_parameters&, const naming_dialect&);

  [[nodiscard]] std::optional<naming::service_summary> find(const service_name& s) const {
    return services_.catalogue->summary_of(s);
  }
  /// Creates the service with `settings`, or removes it if there are none.
  void write_service(const exchange_ptr& call, const naming_dialect& says, const service_name& s,
                     const std::optional<told::service_settings>& settings);
  [[nodiscard]] response details(const naming_dialect& says, const service_name& s) const;
  void write_settings(const exchange_ptr& call, const naming_dialect& says, const service_name& s,
                      std::string_view verb, const told::service_settings& settings);

  naming_services services_;
  naming_writes writes_;
  naming_catch_up_ptr catch_up_;
};

void service_api::add_to(router& routes) {
  const auto add = adding_to(routes, shared_from_this());
  const auto update = adding_to(routes, shared_from_this(), after_catching_up(catch_up_));
  const auto survey = adding_to(routes, shared_from_this(), surveyed_by);
  for (const auto v : {naming_version::v1, naming_version::v2}) {
    const std::string service =
        v == naming_version::v1 ? "/nacos/v1/ns/service" : "/nacos/v2/ns/service";
    add("POST", service, v, &service_api::create);
    update("PUT", service, v, &service_api::change);
    add("DELETE", service, v, &service_api::remove);
    add("GET", service, v, &service_api::show);
    survey("GET", service + "/list", v, &service_api::list);
  }
  const std::string service = "/nacos/v1/ns/service";
  survey("GET", service + "/names", naming_version::v1, &service_api::names);
  add("GET", service + "/selector/types", naming_version::v1, &service_api::selector_types);
  add("GET", "/nacos/v3/admin/ns/service", naming_version::v3, &service_api::show);
}

/// A refusal of the group's, in words that say which it was.
response service_refused(const naming_dialect& says, const error& why) {
  if (why.code != error_code::refused) return says.failed(why, instances_group);
  const auto reason = codec::reason_of_built_in(why);
  if (reason == error_reason::exists) {
    return says.refused(nacos_code::service_already_exist, why.message);
  }
  if (reason == error_reason::not_found) {
    return says.refused(nacos_code::service_not_exist, why.message);
  }
  if (reason == error_reason::not_empty) {
    return says.refused(nacos_code::service_delete_failure, why.message);
  }
  return says.failed(why, instances_group);
}

void service_api::write_settings(const exchange_ptr& call, const naming_dialect& says,
                                 const service_name& s, std::string_view verb,
                                 const told::service_settings& settings) {
  const told::settings_command c{verb, s.view(), settings, writes_.stamp()};
  writes_.propose(
      call, settings_group, told::encode(c), [call, says] { call->respond(says.done()); },
      [says](const error& why) { return says.failed(why, settings_group); });
}

// ---- writing -----------------------------------------------------------------------------------

void service_api::write_service(const exchange_ptr& call, const naming_dialect& says,
                                const service_name& s,
                                const std::optional<told::service_settings>& settings) {
  if (const auto known = find(s); known && known->ephemeral) {
    return call->respond(settings ? says.refused(nacos_code::service_already_exist,
                                                 told::service_exists_text(s.view()))
                                  : says.refused(nacos_code::service_delete_failure,
                                                 told::service_not_empty_text(s.view())));
  }
  const told::service_command c{settings ? told::verb_service_add : told::verb_service_remove,
                                s.view(), writes_.stamp()};
  writes_.propose(
      call, instances_group, told::encode(c),
      [self = shared_from_this(), call, says, s, settings] {
        self->write_settings(call, says, s, settings ? told::verb_change : told::verb_delete,
                             settings.value_or(told::service_settings{}));
      },
      [says](const error& why) { return service_refused(says, why); });
}

void service_api::create(const exchange_ptr& call, const naming_parameters& p,
                         const naming_dialect& says) {
  const auto s = service_of(p, says);
  if (!s) return call->respond(s.error());
  const auto settings = read_settings(p);
  if (!settings) {
    return call->respond(says.refused(code_of(settings.error().what), settings.error().text));
  }
  if (p.flag("ephemeral").value_or(false)) {
    return call->respond(says.refused(
        nacos_code::parameter_validate_error,
        "ephemeral: cannot create an ephemeral service; register an instance instead"));
  }
  catch_up_->before_instance_write(
      says.caller_of(call), *s,
      [self = shared_from_this(), says, s = *s, settings = *settings](const caller& to) {
        self->write_service(to.call, says, s, settings);
      });
}

void service_api::change(const exchange_ptr& call, const naming_parameters& p,
                         const naming_dialect& says) {
  const auto s = service_of(p, says);
  if (!s) return call->respond(s.error());
  if (says.is_v1() && !p.find("protectThreshold")) {
    return call->respond(says.missing("protectThreshold"));
  }
  auto settings = read_settings(p);
  if (!settings) {
    return call->respond(says.refused(code_of(settings.error().what), settings.error().text));
  }
  const auto known = find(*s);
  if (!known) {
    return call->respond(
        says.refused(nacos_code::service_not_exist, told::service_not_found_text(s->view())));
  }
  settings->ephemeral = known->ephemeral;
  write_settings(call, says, *s, told::verb_change, *settings);
}

void service_api::remove(const exchange_ptr& call, const naming_parameters& p,
                         const naming_dialect& says) {
  const auto s = service_of(p, says);
  if (!s) return call->respond(s.error());
  catch_up_->before_instance_write(says.caller_of(call), *s,
                                   [self = shared_from_this(), says, s = *s](const caller& to) {
                                     self->write_service(to.call, says, s, std::nullopt);
                                   });
}

// ---- reading -----------------------------------------------------------------------------------

json shown_v1(const naming::service& s, const told::service_settings& settings) {
  json clusters = json::array();
  for (const auto& name : cluster_names(s)) {
    const auto c = cluster_of(s, name);
    clusters.push_back(
        json{{"name", name}, {"healthChecker", checker_json(c.checker)}, {"metadata", c.metadata}});
  }
  return json{{"namespaceId", s.key.namespace_id},
              {"groupName", s.key.service_group},
              {"name", s.key.name},
              {"protectThreshold", settings.protect_threshold},
              {"metadata", settings.metadata},
              {"selector", selector_json(settings)},
              {"clusters", std::move(clusters)}};
}

void service_api::show(const exchange_ptr& call, const naming_parameters& p,
                       const naming_dialect& says) {
  const auto s = service_of(p, says);
  if (!s) return call->respond(s.error());
  if (auto found = details(says, *s); found.status == 200) return call->respond(std::move(found));
  catch_up_->require(
      says.caller_of(call),
      [self = shared_from_this(), says, s = *s](const caller& to) {
        to.call->respond(self->details(says, s));
      },
      *s);
}

response service_api::details(const naming_dialect& says, const service_name& s) const {
  const auto known = services_.catalogue->find(s);
  if (!known) {
    return says.refused(nacos_code::service_not_exist, told::service_not_found_text(s.view()));
  }
  const auto settings = known->settings ? *known->settings : told::service_settings{};
  return says.data(says.is_v1() ? shown_v1(*known, settings)
                                : service_details(*known, says.is_v3()));
}

/// Plain names of one service group, a page of them. nacos/behaviour#services.
void service_api::list(const exchange_ptr& call, const naming_parameters& p,
                       const naming_dialect& says) {
  const auto page = says.is_v1() ? read_page(p, says) : read_page(p, says, naming_page{1, 20}, 500);
  if (!page) return call->respond(page.error());
  const auto found = list_service_names(*services_.catalogue, service_in(p), *page);
  call->respond(
      says.data(json{{"count", found.count}, {says.is_v1() ? "doms" : "services", found.names}}));
}

void service_api::names(const exchange_ptr& call, const naming_parameters& p,
                        const naming_dialect& says) {
  const auto part = "*" + p.text("expr") + "*";
  std::map<std::string, std::vector<std::string>> found;
  std::size_t count = 0;
  const auto look_at = [&](const naming::service_key& key) {
    if (!processors::matches_wildcard(part, key.grouped())) return;
    found[key.namespace_id].push_back(key.grouped());
    ++count;
  };
  const auto& all = *services_.catalogue;
  if (const auto in = p.find("namespaceId")) {
    found.try_emplace(std::string(*in));
    const auto keys = all.keys_in(std::string(*in));
    for (const auto& key : *keys) look_at(key);
  } else {
    constexpr std::size_t at_once = 1'000;
    for (auto keys = all.keys_after({}, at_once); !keys.empty();
         keys = all.keys_after(keys.back(), at_once)) {
      for (const auto& key : keys) look_at(key);
    }
  }
  // Nacos 2.5 calls the map `META-INF/services`.
  call->respond(
      says.data(json{{"count", count}, {"services", found}, {"META-INF/services", found}}));
}

void service_api::selector_types(const exchange_ptr& call, const naming_parameters&,
                                 const naming_dialect&) {
  call->respond(rest_result_ok(json::array({"none", "label"})));
}

}  // namespace

void add_naming_service_routes(router& routes, const view_ptr& view, const naming_services& naming,
                               const server_options& options) {
  std::make_shared<service_api>(view, naming, options)->add_to(routes);
}

}  // namespace troupe::http
