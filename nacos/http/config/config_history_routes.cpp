// What became of configurations: nacos/behaviour#history.
#include <memory>
#include <optional>
#include <utility>

#include "http/dialect/naming_parameters.hpp"
#include "nacos/http/config/config_bodies.hpp"
#include "nacos/http/config/config_handler.hpp"

namespace troupe::http {

namespace {

namespace cfg = processors::config;

constexpr std::uint64_t history_page_size_max = 500;

void list(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  const auto key = read_config_key(p);
  if (!key) return call->respond(key.error());
  const auto page = read_config_page(p, history_page_size_max);
  if (!page) return call->respond(page.error());
  const auto d = p.dialect();
  centre.ask<cfg::history_reply>(
      caller_of(call, d), consistency::local, cfg::encode(cfg::history{*key, *page}),
      cfg::decode_history_reply, [call, d, page = *page](const cfg::history_reply& found) {
        call->respond(d == config_dialect::v3 ? result_ok(history_page_v3(found, page))
                                              : config_answer(d, history_page(found, page)));
      });
}

response no_such_row(config_dialect d, const std::string& id) {
  // v1 answers with nothing.
  if (d == config_dialect::v1) return plain_text(200, "");
  return result_error(404, nacos_code::resource_not_found,
                      "certain config history for nid = " + id + " not exist");
}

/// Why the row is not shown: there is none, or it is about another configuration than the one
/// named.
std::optional<response> row_refusal(config_dialect d, const std::string& key, std::uint64_t id,
                                    const cfg::history_row_reply& found) {
  if (!found.row) return no_such_row(d, std::to_string(id));
  if (config_key(found.row->item.key) == key) return std::nullopt;
  return config_refusal(d, 403, nacos_code::access_denied,
                        "Please check dataId, group or namespaceId.");
}

response row_answer(config_dialect d, const cfg::history_row_reply& found) {
  return d == config_dialect::v3 ? result_ok(history_details_v3(*found.row, found.content))
                                 : config_answer(d, history_details(*found.row, found.content));
}

void ask_row(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
             const cfg::item_key& key, std::uint64_t id, std::string query) {
  centre.ask<cfg::history_row_reply>(
      caller_of(call, p.dialect()), consistency::local, std::move(query),
      cfg::decode_history_row_reply,
      [call, d = p.dialect(), key = config_key(key), id](const cfg::history_row_reply& found) {
        auto refusal = row_refusal(d, key, id, found);
        call->respond(refusal ? std::move(*refusal) : row_answer(d, found));
      });
}

/// A change whose outcome stands elsewhere: in the next row, or it is what stands.
struct shown_change {
  std::string record;
  std::string before;
  [[nodiscard]] response with(std::string_view after, const cfg::item* outcome) const {
    return result_ok(history_change(*cfg::decode_history_row(record), before, after, outcome));
  }
};

void show_change(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                 std::uint64_t id, const std::shared_ptr<const shown_change>& change) {
  const auto d = p.dialect();
  centre.ask<cfg::history_row_reply>(
      caller_of(call, d), consistency::local,
      cfg::encode(cfg::next_history_row{*read_config_key(p), id}), cfg::decode_history_row_reply,
      [centre = centre.shared_from_this(), call, p, d, change](const cfg::history_row_reply& next) {
        if (next.row) return call->respond(change->with(next.content, &next.row->item));
        centre->get(
            caller_of(call, d), consistency::local, *read_config_key(p),
            [call, change](const cfg::get_reply& stands, bool) {
              call->respond(change->with(stands.content, stands.item ? &*stands.item : nullptr));
            });
      });
}

/// What a change made of what.
void detail(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  const auto id = read_config_number(p, "nid");
  if (!id) return call->respond(id.error());
  const auto key = read_config_key(p);
  if (!key) return call->respond(key.error());
  centre.ask<cfg::history_row_reply>(
      caller_of(call, p.dialect()), consistency::local, cfg::encode(cfg::get_history_row{*id}),
      cfg::decode_history_row_reply,
      [centre = centre.shared_from_this(), call, p, id = *id,
       key = config_key(*key)](const cfg::history_row_reply& found) {
        if (auto refusal = row_refusal(p.dialect(), key, id, found)) return call->respond(*refusal);
        const auto change = std::make_shared<const shown_change>(
            shown_change{cfg::encode_record(*found.row), std::string(found.content)});
        if (found.row->operation != cfg::history_operation::update) {
          return call->respond(change->with({}, nullptr));
        }
        show_change(*centre, call, p, id, change);
      });
}

void show(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  const auto id = read_config_number(p, "nid");
  if (!id) return call->respond(id.error());
  const auto key = read_config_key(p);
  if (!key) return call->respond(key.error());
  ask_row(centre, call, p, *key, *id, cfg::encode(cfg::get_history_row{*id}));
}

void previous(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  const auto id = read_config_number(p, "id");
  if (!id) return call->respond(id.error());
  const auto key = read_config_key(p);
  if (!key) return call->respond(key.error());
  ask_row(centre, call, p, *key, *id, cfg::encode(cfg::previous_history_row{*key, *id}));
}

void configs(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  const auto d = p.dialect();
  if (!p.find_any({"tenant", "namespaceId"})) {
    return call->respond(config_refusal(d, config_missing(tenant_parameter(d))));
  }
  centre.ask<cfg::list_reply>(
      caller_of(call, d), consistency::local, cfg::encode(cfg::list{p.tenant()}),
      cfg::decode_list_reply, [call, d](const cfg::list_reply& found) {
        call->respond(
            config_answer(d, d == config_dialect::v3 ? config_list_v3(found) : config_list(found)));
      });
}

/// One path of v1 serves both, told apart by a parameter.
void list_or_show(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  p.is("search", "accurate") ? list(centre, call, p) : show(centre, call, p);
}

}  // namespace

void add_config_history_routes(router& routes, const config_centre_ptr& centre) {
  const std::string v1 = "/nacos/v1/cs/history";
  const std::string v2 = "/nacos/v2/cs/history";
  const auto add = [&](const std::string& path, config_dialect d, config_handler handle) {
    routes.add("GET", path, config_route(centre, d, confirming_not_found(std::move(handle))));
  };
  add(v1, config_dialect::v1, list_or_show);
  add(v1 + "/previous", config_dialect::v1, previous);
  add(v1 + "/configs", config_dialect::v1, configs);
  add(v2, config_dialect::v2, show);
  add(v2 + "/list", config_dialect::v2, list);
  add(v2 + "/previous", config_dialect::v2, previous);
  add(v2 + "/configs", config_dialect::v2, configs);
  add(v2 + "/detail", config_dialect::v2, detail);
  const std::string v3 = "/nacos/v3/admin/cs/history";
  add(v3, config_dialect::v3, show);
  add(v3 + "/list", config_dialect::v3, list);
  add(v3 + "/previous", config_dialect::v3, previous);
  add(v3 + "/configs", config_dialect::v3, configs);
}

}  // namespace troupe::http
