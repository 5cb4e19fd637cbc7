// Nacos namespaces: /nacos/v1/console/namespaces, /nacos/v2/console/namespace.
// nacos/behaviour#namespaces.
#include <boost/uuid/random_generator.hpp>
#include <boost/uuid/uuid_io.hpp>

#include "http/access/access_services.hpp"
#include "http/dialect/nacos_result.hpp"
#include "http/dialect/naming_parameters.hpp"
#include "http/dialect/naming_text.hpp"
#include "http/wire/json_answer.hpp"
#include "nacos/config/config_table.hpp"
#include "nacos/http/nacos_extension.hpp"
#include "nacos/http/namespace_table.hpp"
#include "nacos/operations/catch_up.hpp"
#include "nacos/operations/resources.hpp"
#include "nacos/state/namespaces.hpp"
#include "processors/configuration.hpp"

namespace troupe::http {

namespace {

namespace spaces = processors::spaces;
using json = nlohmann::ordered_json;

constexpr std::string_view namespaces_group = processors::configuration::group_name;
/// Shown by consoles; nothing enforces it, here as there.
constexpr int shown_quota = 200;
constexpr int type_default = 0;
constexpr int type_custom = 2;
constexpr std::size_t name_characters_max = 256;

/// What somebody wants to write.
struct wanted {
  std::string_view verb;
  std::string id;
  std::string show_name;
  std::string description;
};

/// What is wrong with it, in Nacos's words; empty: nothing.
std::string fault_of(const wanted& w) {
  if (!is_word(w.id)) return "namespaceId [" + w.id + "] mismatch the pattern";
  if (w.id.size() > spaces::id_bytes_max) {
    return "too long namespaceId, over " + std::to_string(spaces::id_bytes_max);
  }
  if (w.verb == spaces::verb_remove) return {};
  const auto facts = examine(w.show_name);
  const bool named = facts.valid && facts.characters > 0 &&
                     facts.characters <= name_characters_max &&
                     w.show_name.find_first_of("@#$%^&*") == std::string::npos;
  if (!named) return "namespaceName [" + w.show_name + "] contains illegal char";
  if (w.description.size() > spaces::description_bytes_max || !examine(w.description).valid) {
    return "namespaceDesc: must be UTF-8 of at most " +
           std::to_string(spaces::description_bytes_max) + " bytes";
  }
  return {};
}

std::string id_or_new(std::string id) {
  return id.empty() ? to_string(boost::uuids::random_generator()()) : id;
}

/// How a version of the interface tells an outcome.
struct dialect {
  /// `fault` is empty when it was done.
  response (*told)(const wanted& w, const std::string& fault);
  /// The group failed: perhaps it was done.
  response (*failed)(const error& e);
};

response told_v1(const wanted&, const std::string& fault) {
  return json_answer(json(fault.empty()));
}

response failed_v1(const error& e) {
  return plain_text(500, "caused: " + failure_text(e, namespaces_group) + ";");
}

response told_v2(const wanted& w, const std::string& fault) {
  if (fault.empty()) return result_ok(true);
  if (fault == processors::namespace_exists_text(w.id)) {
    return result_error(400, nacos_code::namespace_already_exist, fault);
  }
  if (fault == processors::namespace_missing_text(w.id)) {
    return result_error(404, nacos_code::namespace_not_exist, fault);
  }
  return result_error(400, nacos_code::illegal_namespace, fault);
}

response failed_v2(const error& e) {
  return result_failed(e, namespaces_group);
}

constexpr dialect v1{told_v1, failed_v1};
constexpr dialect v2{told_v2, failed_v2};

class namespace_api : public std::enable_shared_from_this<namespace_api> {
 public:
  namespace_api(view_ptr view, const nacos_parts& parts)
      : view_(std::move(view)),
        known_(parts.namespaces),
        configs_(parts.configs),
        accounts_(parts.access.accounts) {}

  void add_to(router& routes);

 private:
  using method = void (namespace_api::*)(const exchange_ptr&, const naming_parameters&);
  handler handled_by(method m, std::vector<const char*> required = {}, bool is_v2 = false);

  void list_v1(const exchange_ptr& call, const naming_parameters& p);
  void add_v1(const exchange_ptr& call, const naming_parameters& p);
  void update_v1(const exchange_ptr& call, const naming_parameters& p);
  void remove_v1(const exchange_ptr& call, const naming_parameters& p);
  void list_v2(const exchange_ptr& call, const naming_parameters& p);
  void show_v2(const exchange_ptr& call, const naming_parameters& p);
  void add_v2(const exchange_ptr& call, const naming_parameters& p);
  void update_v2(const exchange_ptr& call, const naming_parameters& p);
  void remove_v2(const exchange_ptr& call, const naming_parameters& p);

  void write(const exchange_ptr& call, const wanted& w, const dialect& d);
  // `user` is empty for a sender that may see everything.
  [[nodiscard]] bool may_see(const std::string& user, const std::string& id) const;
  [[nodiscard]] json describe(const std::string& user, const std::string& id,
                              const named_namespace& n) const;
  [[nodiscard]] json describe_default(const std::string& user) const;
  [[nodiscard]] json describe_all(const std::string& user) const;
  /// Null when there is none that the user may see.
  [[nodiscard]] json describe_one(const std::string& user, const std::string& id) const;

  view_ptr view_;
  std::shared_ptr<const namespace_table> known_;
  std::shared_ptr<const config_table> configs_;
  std::shared_ptr<const account_table> accounts_;
};

handler namespace_api::handled_by(method m, std::vector<const char*> required, bool is_v2) {
  return [self = shared_from_this(), m, required = std::move(required), is_v2](
             const exchange_ptr& call, const std::string&) {
    const auto p = naming_parameters::of(call->form());
    if (!p) return call->respond(p.error());
    for (const auto* name : required) {
      if (p->find(name)) continue;
      return call->respond(is_v2 ? result_missing(name) : p->require(name).error());
    }
    (self.get()->*m)(call, *p);
  };
}

void namespace_api::add_to(router& routes) {
  const auto with = std::make_shared<catch_up>(view_, catch_up::group_names{namespaces_group});
  const auto lookup = [&with](const handler& read, response (*format)(const refusal&)) {
    return [with, read, format](const exchange_ptr& call, const std::string&) {
      confirm_not_found(with, {call, format}, [read](const caller& to) { read(to.call, {}); });
    };
  };
  const std::string plural = "/nacos/v1/console/namespaces";
  routes.add("GET", plural, lookup(handled_by(&namespace_api::list_v1), refusal_text));
  routes.add("POST", plural, handled_by(&namespace_api::add_v1, {"namespaceName"}));
  routes.add("PUT", plural,
             handled_by(&namespace_api::update_v1, {"namespace", "namespaceShowName"}));
  routes.add("DELETE", plural, handled_by(&namespace_api::remove_v1, {"namespaceId"}));
  const std::string single = "/nacos/v2/console/namespace";
  routes.add("GET", single + "/list", lookup(handled_by(&namespace_api::list_v2), refusal_result));
  routes.add("GET", single,
             lookup(handled_by(&namespace_api::show_v2, {"namespaceId"}, true), refusal_result));
  routes.add("POST", single, handled_by(&namespace_api::add_v2, {"namespaceName"}, true));
  routes.add("PUT", single,
             handled_by(&namespace_api::update_v2, {"namespaceId", "namespaceName"}, true));
  routes.add("DELETE", single, handled_by(&namespace_api::remove_v2, {"namespaceId"}, true));
}

// ---- what stands -------------------------------------------------------------------------------

bool namespace_api::may_see(const std::string& user, const std::string& id) const {
  return user.empty() || accounts_->has_permission_in(user, id);
}

json namespace_api::describe(const std::string& user, const std::string& id,
                             const named_namespace& n) const {
  const bool may_count =
      user.empty() || accounts_->permits(user, config_resource(id), access_mode::read);
  json out = json::object();
  out["namespace"] = id;
  out["namespaceShowName"] = n.show_name;
  out["namespaceDesc"] = n.description;
  out["quota"] = shown_quota;
  out["configCount"] = may_count ? json(configs_->size(id)) : json(nullptr);
  out["type"] = type_custom;
  return out;
}

json namespace_api::describe_default(const std::string& user) const {
  // Configurations know it by the empty name.
  auto out = describe(user, "", {std::string(spaces::default_id), {}});
  out["namespaceDesc"] = nullptr;  // as the first release said
  out["type"] = type_default;
  return out;
}

json namespace_api::describe_all(const std::string& user) const {
  json all = json::array();
  if (may_see(user, "")) all.push_back(describe_default(user));
  for (const auto& [id, n] : known_->list()) {
    if (may_see(user, id)) all.push_back(describe(user, id, n));
  }
  return all;
}

json namespace_api::describe_one(const std::string& user, const std::string& id) const {
  if (!may_see(user, id)) return nullptr;
  if (id.empty() || id == spaces::default_id) return describe_default(user);
  const auto found = known_->find(id);
  return found ? describe(user, id, *found) : json(nullptr);
}

// ---- writing -----------------------------------------------------------------------------------

void namespace_api::write(const exchange_ptr& call, const wanted& w, const dialect& d) {
  if (const auto fault = fault_of(w); !fault.empty()) return call->respond(d.told(w, fault));
  const spaces::command c{w.verb, w.id, {w.show_name, w.description}};
  view_->group(std::string(namespaces_group))
      .propose(raft::bytes(spaces::encode(c)), with_trace(call),
               on_strand(
                   call, [call, w, &d](const troupe::response&) { call->respond(d.told(w, {})); },
                   [w, &d](const error& e) {
                     return e.code == error_code::refused ? d.told(w, e.message) : d.failed(e);
                   }));
}

// ---- v1 ----------------------------------------------------------------------------------------

void namespace_api::list_v1(const exchange_ptr& call, const naming_parameters& p) {
  if (p.flag("checkNamespaceIdExist").value_or(false)) {
    const auto id = p.text("customNamespaceId");
    const bool exists = !id.empty() && !describe_one(call->user(), id).is_null();
    return call->respond(json_answer(json(exists)));
  }
  if (p.find("show") == "all") {
    const auto id = p.text("namespaceId");
    const auto one = describe_one(call->user(), id);
    return call->respond(one.is_null()
                             ? plain_text(404, "caused: namespaceId [ " + id + " ] not exist;")
                             : json_answer(one));
  }
  call->respond(rest_result_ok(describe_all(call->user())));
}

void namespace_api::add_v1(const exchange_ptr& call, const naming_parameters& p) {
  write(call,
        {spaces::verb_add, id_or_new(p.text("customNamespaceId")), p.text("namespaceName"),
         p.text("namespaceDesc")},
        v1);
}

void namespace_api::update_v1(const exchange_ptr& call, const naming_parameters& p) {
  write(call,
        {spaces::verb_update, p.text("namespace"), p.text("namespaceShowName"),
         p.text("namespaceDesc")},
        v1);
}

void namespace_api::remove_v1(const exchange_ptr& call, const naming_parameters& p) {
  write(call, {spaces::verb_remove, p.text("namespaceId"), {}, {}}, v1);
}

// ---- v2 ----------------------------------------------------------------------------------------

void namespace_api::list_v2(const exchange_ptr& call, const naming_parameters&) {
  call->respond(result_ok(describe_all(call->user())));
}

void namespace_api::show_v2(const exchange_ptr& call, const naming_parameters& p) {
  const auto id = p.text("namespaceId");
  auto one = describe_one(call->user(), id);
  call->respond(one.is_null() ? result_error(404, nacos_code::namespace_not_exist,
                                             "namespaceId [ " + id + " ] not exist")
                              : result_ok(std::move(one)));
}

void namespace_api::add_v2(const exchange_ptr& call, const naming_parameters& p) {
  write(call,
        {spaces::verb_add, id_or_new(p.text("namespaceId")), p.text("namespaceName"),
         p.text("namespaceDesc")},
        v2);
}

void namespace_api::update_v2(const exchange_ptr& call, const naming_parameters& p) {
  write(call,
        {spaces::verb_update, p.text("namespaceId"), p.text("namespaceName"),
         p.text("namespaceDesc")},
        v2);
}

void namespace_api::remove_v2(const exchange_ptr& call, const naming_parameters& p) {
  write(call, {spaces::verb_remove, p.text("namespaceId"), {}, {}}, v2);
}

}  // namespace

void add_namespace_routes(router& routes, const view_ptr& view, const nacos_parts& parts) {
  std::make_shared<namespace_api>(view, parts)->add_to(routes);
}

}  // namespace troupe::http
