#include "nacos/grpc/requests/config_requests.hpp"

#include <utility>

#include "nacos/config/config_operations.hpp"
#include "nacos/config/config_tenant.hpp"
#include "nacos/grpc/requests/unary_call.hpp"
#include "nacos/operations/resources.hpp"

namespace troupe::grpc {

namespace {

namespace cfg = processors::config;

http::config_name name_in(unary_call& call) {
  const auto& body = call.body();
  return {http::canonical_tenant(http::trimmed(call.text(body, "tenant"))),
          call.find(body, "group"), call.find(body, "dataId")};
}

http::checked<cfg::item_key> key_in(unary_call& call) {
  const auto name = name_in(call);
  if (const auto bad = http::check_limits(name)) return over_limit(*bad);
  return http::validate_key(name);
}

http::publish_request publication_in(unary_call& call) {
  const auto& body = call.body();
  const auto& more = field_at(body, "additionMap");
  http::publish_request r;
  r.name = name_in(call);
  if (field_at(body, "content").is_primitive()) r.content = call.find(body, "content");
  r.type = call.text(more, "type");
  r.app_name = call.find(more, "appName");
  r.encrypted_key = call.text(more, "encryptedDataKey");
  r.description = call.find(more, "desc");
  r.use = call.find(more, "use");
  r.effect = call.find(more, "effect");
  r.schema = call.find(more, "schema");
  r.tags = call.find(more, "config_tags");
  r.expected_md5 = call.text(body, "casMd5");
  r.beta_addresses = call.text(more, "betaIps");
  r.tag = call.find(body, "tag").value_or(call.text(more, "tag"));
  r.user = call.text(more, "src_user");
  r.client_address = call.who()->info().ip;
  return r;
}

http::checked<std::vector<http::config_belief>> beliefs_in(unary_call& call) {
  std::vector<http::config_belief> out;
  for (const auto& each : field_at(call.body(), "configListenContexts")) {
    const cfg::item_key key{call.text(each, "tenant"), call.text(each, "group"),
                            call.text(each, "dataId")};
    if (auto bad = http::add_belief(out, key, call.text(each, "md5"))) {
      return raft::unexpected(std::move(*bad));
    }
  }
  return out;
}

/// Comes from the session, so that a client reads the same release that it listens to.
cfg::config_reader reader_of(const session& who) {
  return {who.info().ip, http::trimmed(who.info().tag)};
}

resources named_config(unary_call& call) {
  const auto name = name_in(call);
  return {http::config_resource(name.tenant, name.group.value_or(""), name.data_id.value_or(""))};
}

/// Empty for an invalid request, which the handler rejects.
resources listened_configs(unary_call& call) {
  const auto beliefs = beliefs_in(call);
  resources all;
  if (!beliefs) return all;
  for (const auto& belief : *beliefs) {
    const auto names = http::config_names(belief.key);
    all.push_back(http::config_resource(names.tenant, names.config_group, names.data_id));
  }
  return all;
}

json_members no_content(const body_json&) {
  json_members m;
  return m.number("lastModified", 0).flag("beta", false).flag("isBeta", false);
}

json_members none_changed(const body_json&) {
  json_members m;
  return m.json("changedConfigs", "[]");
}

class config_api : public std::enable_shared_from_this<config_api> {
 public:
  config_api(http::config_centre_ptr centre, std::shared_ptr<config_watchers> watchers)
      : centre_(std::move(centre)), watchers_(std::move(watchers)) {}

  void query(const call_ptr& call);
  void publish(const call_ptr& call);
  void remove(const call_ptr& call);
  void listen(const call_ptr& call);

 private:
  void remember(const call_ptr& call);

  http::config_centre_ptr centre_;
  std::shared_ptr<config_watchers> watchers_;
};

json_members content_members(const http::read_config& read) {
  const auto& i = *read.found.item;
  const bool is_beta = read.to.kind == cfg::audience_kind::beta;
  json_members m;
  if (read.content_json.empty()) {
    m.text("content", read.found.content);
  } else {
    m.json("content", read.content_json);
  }
  // No `tag`: the Go and Python clients declare it as a boolean and cannot read Nacos's string.
  m.text("md5", i.md5)
      .text("contentType", i.type)
      .text("encryptedDataKey", i.encrypted_key)
      .number("lastModified", i.modified_ms)
      .flag("beta", is_beta)
      .flag("isBeta", is_beta);
  return m;
}

void config_api::query(const call_ptr& call) {
  const auto key = key_in(*call);
  if (!key) return call->refuse(key.error());
  const http::read_request r{*key, call->text(call->body(), "tag"), reader_of(*call->who())};
  http::read_config_of(*centre_, {call}, r, [call](const http::read_config& read) {
    const auto& found = read.found;
    if (!found.item) return call->refuse(nacos_error::not_found, http::config_not_found);
    if (found.content.size() <= http::config_inline_bytes_max) {
      return call->succeed(content_members(read));
    }
    cfg::item about;  // with copies of the texts, which expire with this callback
    const auto texts = std::make_shared<std::vector<std::string>>();
    texts->reserve(5);
    const auto keep = [&](std::string_view text) -> std::string_view {
      return texts->emplace_back(text);
    };
    about.md5 = keep(found.item->md5);
    about.type = keep(found.item->type);
    about.encrypted_key = keep(found.item->encrypted_key);
    about.modified_ms = found.item->modified_ms;
    const cfg::audience to{read.to.kind, keep(read.to.who)};
    call->post_aside([call, texts, about, to, content = keep(found.content)] {
      call->succeed(content_members({{about, content}, to}));
    });
  });
}

void config_api::publish(const call_ptr& call) {
  const auto r = publication_in(*call);
  if (const auto bad = http::check_limits(r.name)) return call->refuse(over_limit(*bad).error());
  http::publish_config(*centre_, {call}, r, [call](bool published) {
    published ? call->succeed() : call->refuse(nacos_error::failed, http::config_digest_differs);
  });
}

void config_api::remove(const call_ptr& call) {
  const auto key = key_in(*call);
  if (!key) return call->refuse(key.error());
  http::remove_config(*centre_, {call}, {*key, call->text(call->body(), "tag")},
                      [call] { call->succeed(); });
}

void config_api::listen(const call_ptr& call) {
  if (field_at(call->body(), "configListenContexts").empty()) {
    return call->succeed(none_changed(call->body()));
  }
  // Until this node has caught up, every digest would differ.
  centre_->when_agreed({call}, [self = shared_from_this(), call] { self->remember(call); });
}

void config_api::remember(const call_ptr& call) {
  const auto beliefs = beliefs_in(*call);
  if (!beliefs) return call->refuse(beliefs.error());
  const auto& who = call->who();
  if (!flag_at(call->body(), "listen", true)) {
    watchers_->ignore(who, *beliefs);
    return call->succeed(none_changed(call->body()));
  }
  const auto differing = watchers_->listen(who, *beliefs, reader_of(*who));
  if (!differing) return call->refuse(nacos_error::too_much, "too many listeners on this node");
  std::string changed;
  for (const auto i : *differing) {
    const auto& b = (*beliefs)[i];
    const auto names = http::config_names(b.key);
    json_members one;
    one.text("dataId", names.data_id)
        .text("group", names.config_group)
        .text("tenant", tenant_as_sent(b.key, b.form));
    changed.append(changed.empty() ? "[{" : ",{").append(one.str().substr(1)).append("}");
  }
  changed += changed.empty() ? "[]" : "]";
  json_members more;
  call->succeed(more.json("changedConfigs", changed));
  if (who->has_ended()) watchers_->forget(who);
}

}  // namespace

void add_config_requests(request_kinds& kinds, const http::config_centre_ptr& centre,
                         const std::shared_ptr<config_watchers>& watchers) {
  const auto api = std::make_shared<config_api>(centre, watchers);
  const auto handler = [&api](void (config_api::*handle)(const call_ptr&)) {
    return [api, handle](const call_ptr& call) { (api.get()->*handle)(call); };
  };
  constexpr std::string_view path = "/nacos/v1/cs/configs";
  using enum http::access_mode;
  kinds["ConfigQueryRequest"] = {"ConfigQueryResponse", path,       read,
                                 named_config,          no_content, handler(&config_api::query)};
  kinds["ConfigPublishRequest"] = {"ConfigPublishResponse",      path, write, named_config, nullptr,
                                   handler(&config_api::publish)};
  kinds["ConfigRemoveRequest"] = {"ConfigRemoveResponse", path,    write,
                                  named_config,           nullptr, handler(&config_api::remove)};
  kinds["ConfigBatchListenRequest"] = {
      "ConfigChangeBatchListenResponse", path, read, listened_configs, none_changed,
      handler(&config_api::listen)};
}

}  // namespace troupe::grpc
