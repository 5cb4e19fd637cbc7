// Clones configurations from any namespace into one namespace.
#include <map>
#include <optional>
#include <utility>

#include "http/access/guard.hpp"
#include "http/wire/json_body.hpp"
#include "nacos/http/config/batch_publisher.hpp"
#include "nacos/http/config/config_transfer.hpp"
#include "nacos/operations/resources.hpp"
#include "nacos/transfer/config_archive.hpp"

namespace troupe::http {

namespace {

namespace cfg = processors::config;

constexpr unsigned nothing_selected = 100'006;

/// The group and data id of a clone, if they differ from the original's.
struct new_names {
  std::string group;
  std::string data_id;
};
using wanted_copies = std::map<std::uint64_t, new_names>;

std::string text_at(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : std::string();
}

/// Accepts a number or a string of digits, because responses return ids as strings.
std::optional<std::uint64_t> id_at(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end()) return std::nullopt;
  const auto text = found->is_string() ? found->get<std::string>() : found->dump();
  return parse_number(text, 1, INT64_MAX);
}

/// Parses `[{"cfgId":1,"dataId":"…","group":"…"}]`, also with the field names of Nacos 3.
std::optional<wanted_copies> read_copies(std::string_view body) {
  const auto list = parse_json(body);
  if (!list.is_array()) return std::nullopt;
  wanted_copies all;
  for (const auto& one : list) {
    if (one.is_null()) continue;
    if (!one.is_object()) return std::nullopt;
    const auto v1_id = id_at(one, "cfgId");
    const auto id = v1_id ? v1_id : id_at(one, "configId");
    if (!id) return std::nullopt;
    all[*id] = v1_id ? new_names{text_at(one, "group"), text_at(one, "dataId")}
                     : new_names{text_at(one, "targetGroupName"), text_at(one, "targetDataId")};
  }
  return all;
}

struct copied {
  std::string key;  ///< of the original
  new_names as;
};

form_ptr copied_publication(const cfg::get_reply& original, const copied& one,
                            std::string_view tenant, std::string_view user) {
  const auto& i = *original.item;
  auto form = std::make_shared<parameters>();
  const std::pair<const char*, std::string_view> texts[] = {{"tenant", tenant},
                                                            {"src_user", user},
                                                            {"group", one.as.group},
                                                            {"dataId", one.as.data_id},
                                                            {"content", original.content},
                                                            {"type", i.type},
                                                            {"appName", i.app_name},
                                                            {"desc", i.description},
                                                            {"use", i.use},
                                                            {"effect", i.effect},
                                                            {"schema", i.schema},
                                                            {"encryptedDataKey", i.encrypted_key}};
  for (const auto& [name, text] : texts) form->add(name, std::string(text));
  form->add("config_tags", tag_list(i));
  return form;
}

batch_publisher::source source_of(config_centre& centre, const exchange_ptr& call,
                                  const config_parameters& p, std::vector<copied> copies) {
  batch_publisher::source from;
  for (const auto& one : copies) from.names.emplace_back(one.as.group, one.as.data_id);
  from.make = [centre = centre.shared_from_this(), call, p, copies = std::move(copies)](
                  std::size_t n, const auto& got) {
    centre->get(caller_of(call, p.dialect()), consistency::local, config_names(copies[n].key),
                [one = copies[n], p, got](const cfg::get_reply& found, bool) {
                  if (!found.item) {
                    return got(raft::unexpected<std::string>("the configuration no longer exists"));
                  }
                  got(copied_publication(found, one, p.tenant(), p.text("src_user")));
                });
  };
  return from;
}

}  // namespace

void clone_configs(config_centre& centre, const guard& access, const exchange_ptr& call,
                   const config_parameters& p) {
  const auto policy = read_same_config(p);
  if (!policy) return call->respond(policy.error());
  const auto wanted = read_copies(call->request().body);
  if (!wanted || wanted->size() > cfg::ids_max) {
    return call->respond(config_invalid(
        p.dialect(), "body: must be a list of at most " + std::to_string(cfg::ids_max) +
                         R"( objects like {"cfgId":1,"dataId":"a","group":"g"})"));
  }
  cfg::list_ids q;
  for (const auto& [id, names] : *wanted) q.ids.push_back(id);
  centre.require(caller_of(call, p.dialect()), [centre = centre.shared_from_this(), &access, call,
                                                p, q, wanted = *wanted,
                                                policy = *policy](const caller& by) {
    centre->ask<cfg::list_reply>(
        by, consistency::local, cfg::encode(q), cfg::decode_list_reply,
        [centre, &access, call, p, wanted, policy](const cfg::list_reply& found) {
          std::vector<copied> copies;
          std::vector<resource> originals;
          for (const auto& i : found.items) {
            auto as = wanted.at(i.id);
            if (trimmed(as.group).empty()) as.group = i.key.config_group;
            if (trimmed(as.data_id).empty()) as.data_id = i.key.data_id;
            copies.push_back({config_key(i.key), std::move(as)});
            originals.push_back(config_resource(i.key.tenant, i.key.config_group, i.key.data_id));
          }
          if (copies.empty()) {
            return call->respond(transfer_refused(p.dialect(), nothing_selected,
                                                  "none of these configurations exists"));
          }
          const auto publisher = std::make_shared<batch_publisher>(
              *centre, call, p.dialect(), policy, source_of(*centre, call, p, std::move(copies)));
          access.permit(
              call, access_mode::read, [originals] { return originals; },
              [publisher] { publisher->go_on(); });
        });
  });
}

}  // namespace troupe::http
