// Publishing, reading, removing and searching configurations: nacos/behaviour#configurations.
// One is read as it was agreed, lists are read locally (nacos/behaviour#local-reads): every node
// serves them also while there is no leader.
#include "http/access/guard.hpp"
#include "http/dialect/naming_parameters.hpp"
#include "http/dialect/request_guarantees.hpp"
#include "nacos/http/config/config_bodies.hpp"
#include "nacos/http/config/config_handler.hpp"
#include "nacos/http/config/config_task.hpp"
#include "nacos/http/config/config_transfer.hpp"
#include "nacos/operations/resources.hpp"
#include "processors/configuration.hpp"

namespace troupe::http {

namespace {

namespace cfg = processors::config;

/// For requests with IDs, whose resources the guard cannot tell from the parameters.
using guarded_handler = void (*)(config_centre&, const guard&, const exchange_ptr&,
                                 const config_parameters&);

response publication_result(config_dialect d, bool published) {
  return published ? config_answer(d, true)
                   : config_refusal(d, 500, nacos_code::resource_conflict,
                                    std::string(config_digest_differs));
}

void publish(config_centre& centre, const guard& access, const exchange_ptr& call,
             const config_parameters& p) {
  const auto task = task_of(call->request(), p);
  if (task == config_task::import) return import_configs(centre, call, p);
  if (task == config_task::clone) return clone_configs(centre, access, call, p);
  const auto d = p.dialect();
  publish_config(centre, caller_of(call, d), read_publication(call->request(), p),
                 [call, d](bool published) { call->respond(publication_result(d, published)); });
}

void describe(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  const auto d = p.dialect();
  describe_config(centre, caller_of(call, d), read_publication(call->request(), p),
                  [call, d](bool changed) { call->respond(publication_result(d, changed)); });
}

void remove_ids(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                const std::vector<std::uint64_t>& ids) {
  const cfg::remove_ids c{ids, config_source_of(*call, p.author()), centre.next_stamp()};
  const auto done = p.dialect() == config_dialect::v1 ? rest_result_ok(true) : result_ok(true);
  centre.propose(caller_of(call, p.dialect()), cfg::encode(c),
                 [call, done](const cfg::write_reply&) { call->respond(done); });
}

/// The user must be permitted to write each of these configurations, or the request's namespace if
/// there are none. An ID that stands for nothing yet is left out, because it was not checked.
void remove_permitted_ids(config_centre& centre, const guard& access, const exchange_ptr& call,
                          const config_parameters& p) {
  const auto ids = read_config_ids(p);
  if (!ids) return call->respond(ids.error());
  if (call->user().empty()) return remove_ids(centre, call, p, *ids);
  centre.ask<cfg::list_reply>(
      caller_of(call, p.dialect()), consistency::linearizable, cfg::encode(cfg::list_ids{*ids}),
      cfg::decode_list_reply,
      [centre = centre.shared_from_this(), &access, call, p](const cfg::list_reply& found) {
        std::vector<std::uint64_t> existing;
        std::vector<resource> touched;
        for (const auto& i : found.items) {
          existing.push_back(i.id);
          touched.push_back(config_resource(i.key.tenant, i.key.config_group, i.key.data_id));
        }
        if (touched.empty()) touched.push_back(config_resource(p.tenant()));
        access.permit(
            call, access_mode::write, [touched] { return touched; },
            [centre, call, p, existing] { remove_ids(*centre, call, p, existing); });
      });
}

void remove_one(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
                bool is_beta, response done) {
  const auto key = read_config_key(p);
  if (!key) return call->respond(key.error());
  const remove_request r{*key, p.text("tag"), is_beta, p.author()};
  if (const auto md5 = call->request().header(if_match_header)) {
    const auto d = p.dialect();
    return remove_matching_config(centre, caller_of(call, d), r, *md5, [call, d](bool removed) {
      call->respond(publication_result(d, removed));
    });
  }
  remove_config(centre, caller_of(call, p.dialect()), r,
                [call, done = std::move(done)] { call->respond(done); });
}

void remove_requested(config_centre& centre, const guard& access, const exchange_ptr& call,
                      const config_parameters& p) {
  if (task_of(call->request(), p) == config_task::remove_ids) {
    return remove_permitted_ids(centre, access, call, p);
  }
  const auto d = p.dialect();
  const bool is_beta = p.is_on("beta");
  remove_one(centre, call, p, is_beta,
             d == config_dialect::v1 && is_beta ? rest_result_ok(true) : config_answer(d, true));
}

config_read<read_request> read_request_of(const request& r, const config_parameters& p) {
  const auto key = read_config_key(p);
  if (!key) return raft::unexpected(key.error());
  const auto wanted = read_consistency(r, p);
  if (!wanted) return raft::unexpected(wanted.error());
  return read_request{*key, p.text("tag"), reader_of(r), *wanted, p.form()};
}

using shape = std::function<response(const cfg::get_reply&)>;

/// What stands here may be old, as no leader could be asked.
response as_it_stands_here(response r) {
  r.headers.emplace_back("X-Troupe-Consistency", "local");
  return r;
}

/// Answers with what `shaped` makes of the configuration.
void show(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
          shape shaped) {
  const auto r = read_request_of(call->request(), p);
  if (!r) return call->respond(r.error());
  find_config(
      centre, caller_of(call, p.dialect()), *r,
      [call, shaped = std::move(shaped)](const read_config& read) {
        auto answer = shaped(read.found);
        call->respond(read.is_agreed ? std::move(answer) : as_it_stands_here(std::move(answer)));
      });
}

/// The same as whoever asks gets it.
void serve(config_centre& centre, const exchange_ptr& call, const config_parameters& p,
           response (*shaped)(const read_config&), response (*missing)()) {
  const auto r = read_request_of(call->request(), p);
  if (!r) return call->respond(r.error());
  read_config_of(
      centre, caller_of(call, p.dialect()), *r, [call, shaped, missing](const read_config& read) {
        auto answer = read.found.item ? shaped(read) : missing();
        call->respond(read.is_agreed ? std::move(answer) : as_it_stands_here(std::move(answer)));
      });
}

/// Clients are told when they read what others do not.
response with_audience(response r, const cfg::audience& to) {
  if (to.kind == cfg::audience_kind::beta) r.headers.emplace_back("isBeta", "true");
  if (to.kind == cfg::audience_kind::tag) {
    r.headers.emplace_back("Vipserver-Tag", percent_encode(to.who));
  }
  return r;
}

response missing_v1() {
  return plain_text(404, std::string(config_not_found) + "\n");
}

response missing_v2() {
  return result_error(404, nacos_code::resource_not_found, config_not_found);
}

void search(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  const auto q = read_config_search(p);
  if (!q) return call->respond(q.error());
  centre.ask<cfg::search_reply>(
      caller_of(call, p.dialect()), consistency::local, cfg::encode(*q), cfg::decode_search_reply,
      [call, page = q->page](const cfg::search_reply& found) {
        call->respond(config_answer(config_dialect::v1, config_page(found, page)));
      });
}

/// What is released to some addresses; null: nothing.
void show_beta(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  const auto key = read_config_key(p);
  if (!key) return call->respond(key.error());
  const auto d = p.dialect();
  const auto name = cfg::name_of({cfg::audience_kind::beta, {}});
  centre.when_agreed(caller_of(call, d), [centre = centre.shared_from_this(), call, d, name, p] {
    centre->ask<cfg::release_reply>(
        caller_of(call, d), consistency::local,
        cfg::encode(cfg::get_release{*read_config_key(p), name}), cfg::decode_release_reply,
        [call, d](const cfg::release_reply& r) {
          if (d == config_dialect::v1) {
            return call->respond(rest_result_ok(r.release ? config_beta(*r.release, r.content)
                                                          : nlohmann::ordered_json()));
          }
          call->respond(r.release ? result_ok(config_beta_v3(*r.release, r.content))
                                  : result_error(404, nacos_code::resource_not_found,
                                                 "Config is not in beta."));
        });
  });
}

void end_beta(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  remove_one(centre, call, p, true, result_ok(true));
}

void get_v1(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  if (task_of(call->request(), p) == config_task::export_all)
    return export_configs(centre, call, p);
  if (p.is("search", "accurate") || p.is("search", "blur")) return search(centre, call, p);
  if (p.given("search")) {
    return call->respond(plain_text(
        400, "search : " + std::string(p.text("search")) + " is neither accurate nor blur"));
  }
  if (p.is_on("beta")) return show_beta(centre, call, p);
  if (p.is("show", "all")) {
    return show(centre, call, p, [](const cfg::get_reply& found) {
      if (!found.item) return plain_text(200, "");
      return config_answer(config_dialect::v1, config_details(*found.item, found.content));
    });
  }
  serve(
      centre, call, p,
      [](const read_config& read) {
        return with_audience(config_content(*read.found.item, read.found.content), read.to);
      },
      missing_v1);
}

void get_v2(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  serve(
      centre, call, p,
      [](const read_config& read) {
        return with_audience(config_result(*read.found.item, read.found.content), read.to);
      },
      missing_v2);
}

/// What clients of Nacos 3 read: an unknown configuration is told with status 200.
void get_v3(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  serve(
      centre, call, p,
      [](const read_config& read) {
        return result_ok(config_for_client(*read.found.item, read.found.content, read.to));
      },
      [] { return result_error(200, nacos_code::resource_not_found, config_not_found); });
}

/// What administrators of Nacos 3 read.
void show_v3(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  show(centre, call, p, [](const cfg::get_reply& found) {
    return found.item ? result_ok(v3_names(config_details(*found.item, found.content)))
                      : missing_v2();
  });
}

void list_v3(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  const auto q = read_config_search(p);
  if (!q) return call->respond(q.error());
  centre.ask<cfg::search_reply>(caller_of(call, p.dialect()), consistency::local, cfg::encode(*q),
                                cfg::decode_search_reply,
                                [call, page = q->page](const cfg::search_reply& found) {
                                  call->respond(result_ok(config_summaries(found, page)));
                                });
}

void catalog(config_centre& centre, const exchange_ptr& call, const config_parameters& p) {
  show(centre, call, p, [](const cfg::get_reply& found) {
    return rest_result_ok(found.item ? config_catalog(*found.item) : nlohmann::ordered_json());
  });
}

void health(config_centre& centre, const exchange_ptr& call, const config_parameters&) {
  const bool loaded = centre.table().is_loaded();
  centre.view()->readiness([call, loaded](const std::vector<std::string>& reasons) {
    std::string why = loaded ? "" : "configurations are being loaded";
    const std::string group(processors::configuration::group_name);
    for (const auto& reason : reasons) {
      if (reason.rfind(group, 0) == 0) why.append(why.empty() ? "" : "; ").append(reason);
    }
    call->respond(plain_text(200, why.empty() ? "UP" : "DOWN:" + why));
  });
}

void capacity(config_centre&, const exchange_ptr& call, const config_parameters&) {
  call->respond(plain_text(501, "capacity limits of groups and namespaces are not supported"));
}

}  // namespace

void add_config_item_routes(router& routes, const config_centre_ptr& centre, const guard& access) {
  const auto guarded = [&access](guarded_handler handle) -> config_handler {
    return [&access, handle](config_centre& in, const exchange_ptr& call,
                             const config_parameters& p) { handle(in, access, call, p); };
  };
  const std::string v1 = "/nacos/v1/cs/configs";
  const std::string v2 = "/nacos/v2/cs/config";
  const auto add = [&](const char* method, const std::string& path, config_dialect d,
                       config_handler handle) {
    routes.add(method, path, config_route(centre, d, handle));
  };
  add("POST", v1, config_dialect::v1, guarded(publish));
  add("GET", v1, config_dialect::v1, get_v1);
  add("DELETE", v1, config_dialect::v1, guarded(remove_requested));
  add("GET", v1 + "/catalog", config_dialect::v1, catalog);
  add("GET", "/nacos/v1/cs/health", config_dialect::v1, health);
  for (const auto* method : {"GET", "POST"}) {
    add(method, "/nacos/v1/cs/capacity", config_dialect::v1, capacity);
  }
  for (const auto* method : {"POST", "DELETE"}) {
    add(method, "/admin/v1/import/config", config_dialect::v1, replay_config_change);
  }
  // Its parameters and its answer are those of v1.
  add("GET", v2 + "/searchDetail", config_dialect::v1, search);
  add("POST", v2, config_dialect::v2, guarded(publish));
  add("GET", v2, config_dialect::v2, get_v2);
  add("DELETE", v2, config_dialect::v2, guarded(remove_requested));
  add("GET", "/nacos/v3/client/cs/config", config_dialect::v3, get_v3);
  const std::string v3 = "/nacos/v3/admin/cs/config";
  const std::tuple<const char*, const char*, config_handler> administration[] = {
      {"GET", "", show_v3},
      {"POST", "", guarded(publish)},
      {"DELETE", "", guarded(remove_requested)},
      {"PUT", "/metadata", describe},
      {"DELETE", "/batch", guarded(remove_requested)},
      {"GET", "/list", list_v3},
      {"GET", "/beta", confirming_not_found(show_beta)},
      {"DELETE", "/beta", end_beta},
      {"GET", "/export", export_configs},
      {"POST", "/import", import_configs},
      {"POST", "/clone", guarded(clone_configs)}};
  for (const auto& [method, path, handle] : administration) {
    add(method, v3 + path, config_dialect::v3, handle);
  }
}

}  // namespace troupe::http
