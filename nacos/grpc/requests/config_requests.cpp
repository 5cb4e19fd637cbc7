#include "nacos/grpc/requests/config_requests.hpp"

#include <utility>

#include "nacos/config/config_requests.hpp"
#include "nacos/grpc/requests/unary_call.hpp"
#include "nacos/http/config/listening_configs.hpp"

namespace troupe::grpc {

namespace {

namespace cfg = processors::config;
using http::config_dialect;
using http::config_parameters;

/// Beyond it writing a content down as JSON takes too long for a thread that serves sockets.
constexpr std::size_t told_here_bytes_max = 256U << 10U;

plain_request read_name(body_json& body) {
  plain_request r;
  for (const auto* name : {"dataId", "group", "tenant", "tag"}) add_field(r, name, body, name);
  return r;
}

plain_request read_published(body_json& body) {
  auto r = read_name(body);
  if (const auto content = body.find("content"); content != body.end() && content->is_string()) {
    r.form->add("content", std::move(content->get_ref<std::string&>()));
  }
  const auto& more = field_at(body, "additionMap");
  for (const auto* name : {"tag", "appName", "type", "encryptedDataKey", "src_user", "config_tags",
                           "desc", "use", "effect", "schema"}) {
    add_field(r, name, more, name);
  }
  r.headers.emplace_back("betaIps", text_at(more, "betaIps"));
  r.headers.emplace_back("casMd5", text_at(body, "casMd5"));
  return r;
}

/// In the form in which clients over HTTP say it: one reading serves both, and the guard.
plain_request read_listened(body_json& body) {
  constexpr char word_end = '\x02';
  constexpr char line_end = '\x01';
  std::string lines;
  for (const auto& each : field_at(body, "configListenContexts")) {
    lines.append(text_at(each, "dataId")).push_back(word_end);
    lines.append(text_at(each, "group")).push_back(word_end);
    lines.append(text_at(each, "md5")).push_back(word_end);
    lines.append(text_at(each, "tenant")).push_back(line_end);
  }
  plain_request r;
  r.form->add("Listening-Configs", std::move(lines));
  return r;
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
  void remember(const call_ptr& call, const http::form_ptr& form);

  http::config_centre_ptr centre_;
  std::shared_ptr<config_watchers> watchers_;
};

std::optional<config_parameters> checked_config(const call_ptr& call) {
  config_parameters p(call->form(), config_dialect::v1);
  const auto bad = http::check_config_parameters(p);
  if (!bad) return p;
  call->refuse(nacos_error::invalid, "Param check invalid:" + bad->body);
  return std::nullopt;
}

json_members content_members(const cfg::item& i, std::string_view content, bool is_beta) {
  json_members m;
  return m.text("content", content)
      .text("md5", i.md5)
      .text("contentType", i.type)
      .text("encryptedDataKey", i.encrypted_key)
      .number("lastModified", i.modified_ms)
      .flag("beta", is_beta)
      .flag("isBeta", is_beta);
}

void config_api::query(const call_ptr& call) {
  const auto p = checked_config(call);
  if (!p) return;
  http::read_config_of(*centre_, call, *p, [call](const http::read_config& read) {
    const auto& found = read.found;
    if (!found.item) return call->refuse(nacos_error::not_found, http::config_not_found);
    const bool is_beta = read.to.kind == cfg::audience_kind::beta;
    if (found.content.size() <= told_here_bytes_max) {
      return call->succeed(content_members(*found.item, found.content, is_beta));
    }
    cfg::item about;  // what the answer names: the texts are copied
    const auto texts = std::make_shared<std::vector<std::string>>();
    texts->reserve(4);
    const auto keep = [&](std::string_view text) -> std::string_view {
      return texts->emplace_back(text);
    };
    about.md5 = keep(found.item->md5);
    about.type = keep(found.item->type);
    about.encrypted_key = keep(found.item->encrypted_key);
    about.modified_ms = found.item->modified_ms;
    call->post_aside([call, texts, about, is_beta, content = keep(found.content)] {
      call->succeed(content_members(about, content, is_beta));
    });
  });
}

void config_api::publish(const call_ptr& call) {
  const auto p = checked_config(call);
  if (!p) return;
  http::publish_config(*centre_, call, *p, [call](bool published) {
    published ? call->succeed() : call->refuse(nacos_error::failed, http::config_digest_differs);
  });
}

void config_api::remove(const call_ptr& call) {
  const auto p = checked_config(call);
  if (!p) return;
  http::remove_config(*centre_, call, *p, [call] { call->succeed(); });
}

void config_api::listen(const call_ptr& call) {
  if (field_at(call->body(), "configListenContexts").empty()) {
    return call->succeed(none_changed(call->body()));
  }
  // Before this node knows what stands everything would differ.
  centre_->when_agreed(call, config_dialect::v1,
                       [self = shared_from_this(), call] { self->remember(call, call->form()); });
}

void config_api::remember(const call_ptr& call, const http::form_ptr& form) {
  const auto beliefs = http::read_beliefs(form->find("Listening-Configs").value_or(""));
  if (!beliefs) return call->refuse(nacos_error::invalid, beliefs.error());
  const auto& who = call->who();
  if (!flag_at(call->body(), "listen", true)) {
    watchers_->ignore(who, *beliefs);
    return call->succeed(none_changed(call->body()));
  }
  const auto differing = watchers_->listen(who, *beliefs, http::reader_of(call->request()));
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
  kinds["ConfigQueryRequest"] = {"ConfigQueryResponse",      "GET", path, read_name, no_content,
                                 handler(&config_api::query)};
  kinds["ConfigPublishRequest"] = {
      "ConfigPublishResponse", "POST",       path,
      read_published,          nothing_more, handler(&config_api::publish)};
  kinds["ConfigRemoveRequest"] = {
      "ConfigRemoveResponse",      "DELETE", path, read_name, nothing_more,
      handler(&config_api::remove)};
  kinds["ConfigBatchListenRequest"] = {"ConfigChangeBatchListenResponse",
                                       "POST",
                                       "/nacos/v1/cs/configs/listener",
                                       read_listened,
                                       none_changed,
                                       handler(&config_api::listen)};
}

}  // namespace troupe::grpc
