// docs/reference/http.md: a REST face of processors::key_value.
#include <algorithm>
#include <optional>
#include <vector>

#include "codec/base64.hpp"
#include "http/kv/store_requests.hpp"
#include "http/query_string.hpp"
#include "http/routes.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/text_forms.hpp"
#include "processors/kv/key_value.hpp"

namespace troupe::http {

namespace {

namespace kv = processors::kv;

std::string etag_of(raft::log_index version) {
  return '"' + to_string(version) + '"';
}

std::optional<response> reject_key(const std::string& key) {
  if (!key.empty() && key.size() <= kv::key_bytes_max) return std::nullopt;
  return invalid_argument("key: has " + std::to_string(key.size()) + " bytes, not 1 to " +
                          std::to_string(kv::key_bytes_max));
}

/// What several lines of one name say is one list: RFC 7230 §3.2.2.
std::optional<std::string> list_header(const request& r, std::string_view wanted) {
  std::optional<std::string> all;
  for (const auto& [name, value] : r.headers) {
    if (!equal_ignoring_case(name, wanted)) continue;
    all ? all->push_back(',') : static_cast<void>(all.emplace());
    all->append(value);
  }
  return all;
}

/// Entity tags as a header lists them, or `*`. RFC 7232 §2.3, §3.1.
struct tag_list {
  bool any = false;  ///< `*`
  /// Those of ours; others match nothing.
  std::vector<raft::log_index> strong;
  std::vector<raft::log_index> weak;  ///< behind W/

  [[nodiscard]] bool names(raft::log_index version, bool weakly) const {
    const auto is_in = [version](const auto& list) {
      return std::find(list.begin(), list.end(), version) != list.end();
    };
    return any || is_in(strong) || (weakly && is_in(weak));
  }
};

/// A quoted text at the start of `text`, which is taken off; nothing when there is none.
std::optional<std::string_view> take_quoted(std::string_view& text) {
  if (!text.starts_with('"')) return std::nullopt;
  const auto end = text.find('"', 1);
  if (end == std::string_view::npos) return std::nullopt;
  const auto quoted = text.substr(1, end - 1);
  text.remove_prefix(end + 1);
  return quoted;
}

/// Nothing when it is no list of tags.
std::optional<tag_list> read_tags(std::string_view text) {
  tag_list all;
  text = trimmed(text);
  if (text == "*") {
    all.any = true;
    return all;
  }
  bool has_tag = false;
  while (!text.empty()) {
    const bool is_weak = text.starts_with("W/");
    if (is_weak) text.remove_prefix(2);
    const auto tag = take_quoted(text);
    text = trimmed(text);
    if (!tag || (!text.empty() && text.front() != ',')) return std::nullopt;
    has_tag = true;
    // A comma may stand where nothing is: RFC 7230 §7.
    while (text.starts_with(',')) text = trimmed(text.substr(1));
    const auto version = parse_number(*tag, 1, UINT64_MAX);
    if (version) (is_weak ? all.weak : all.strong).emplace_back(*version);
  }
  return has_tag ? std::optional(std::move(all)) : std::nullopt;
}

/// Those of one header, if it is there.
or_refusal<std::optional<tag_list>> tags_in(const request& r, const char* header) {
  const auto text = list_header(r, header);
  if (!text) return std::optional<tag_list>();
  auto tags = read_tags(*text);
  if (tags) return tags;
  return malformed_part(std::string(header) + ": is neither * nor tags of the form \"17\", \"18\"");
}

/// The versions at which a write may happen, the first of which `condition` names: a command knows
/// one.
struct write_condition {
  kv::condition condition;
  std::vector<raft::log_index> others;
};

or_refusal<write_condition> read_condition(const request& r, bool may_require_absence) {
  const auto match = tags_in(r, "If-Match");
  if (!match) return raft::unexpected(match.error());
  write_condition c;
  if (const auto none_match = list_header(r, "If-None-Match")) {
    if (*match) return malformed_part("If-Match and If-None-Match exclude each other");
    if (!may_require_absence || trimmed(*none_match) != "*") {
      return malformed_part("If-None-Match: only PUT accepts it, and only with *");
    }
    c.condition.kind = kv::condition_kind::absent;
  } else if (*match && (*match)->any) {
    c.condition.kind = kv::condition_kind::exists;
  } else if (*match) {
    // Weak tags say that something alike stands there, which is not enough to replace it. Version 0
    // is that of no value.
    c.condition.kind = kv::condition_kind::version;
    c.others = (*match)->strong;
    if (!c.others.empty()) {
      c.condition.version = c.others.back();
      c.others.pop_back();
    }
  }
  return c;
}

response unreadable(const std::string& why) {
  return answer_of(500, "internal", "cannot decode the processor's reply: " + why);
}

response mismatch(const kv::write_reply& r) {
  auto answer =
      answer_of(412, "version_mismatch",
                r.existed ? "the key is at version " + to_string(r.version) : "the key is absent");
  if (r.existed) answer.headers.emplace_back("ETag", etag_of(r.version));
  return answer;
}

response written(const kv::write_reply& r, bool is_put, std::uint64_t expires_ms) {
  if (!r.swapped) return mismatch(r);
  if (!is_put) return json_answer({{"deleted", r.existed}});
  // Not by way of a JSON value: every write is answered with it.
  response answer{200, "{\"version\":" + to_string(r.version), std::string(json_type), {}};
  if (expires_ms != 0) answer.body += ",\"expires_ms\":" + std::to_string(expires_ms);
  answer.body += '}';
  answer.headers.emplace_back("ETag", etag_of(r.version));
  return answer;
}

/// One write, at whichever of the versions that it names.
struct wanted_write {
  exchange_ptr call;
  view_ptr view;
  std::string key;
  bool is_put = false;
  write_condition when;
  propose_options options;
  std::optional<std::uint64_t> ttl_ms;
  bool has_idempotency_key = false;
};

void propose(const std::shared_ptr<wanted_write>& w);

void conclude(const std::shared_ptr<wanted_write>& w, const kv::write_reply& r,
              std::uint64_t expires_ms = 0) {
  // Versions never come back: each of the others is tried once.
  const auto stands = std::find(w->when.others.begin(), w->when.others.end(), r.version);
  if (r.swapped || !r.existed || stands == w->when.others.end()) {
    return w->call->respond(written(r, w->is_put, expires_ms));
  }
  w->when.condition.version = *stands;
  w->when.others.erase(stands);
  propose(w);
}

/// Only a transaction can have a TTL or an idempotency key.
void propose_as_transaction(const std::shared_ptr<wanted_write>& w) {
  kv::transaction wanted;
  const auto [kind, version] = w->when.condition;
  if (kind == kv::condition_kind::absent) wanted.conditions = {kv::check::absent(w->key)};
  if (kind == kv::condition_kind::exists) wanted.conditions = {kv::check::exists(w->key)};
  if (kind == kv::condition_kind::version) {
    wanted.conditions = {kv::check::has_version(w->key, version)};
  }
  wanted.then.push_back(w->is_put ? kv::step::put(w->key, std::string(w->call->request().body))
                                  : kv::step::erase(w->key));
  wanted.then.back().ttl_ms = w->ttl_ms;
  transact(w->call, *w->view, wanted, w->options.timeout, [w](const kv::transaction_result& r) {
    if (!r.succeeded) return conclude(w, {false, !r.found_version.is_none(), r.found_version});
    const auto& entry = r.results.at(0);
    conclude(w, {true, entry.exists(), entry.version}, entry.expires_ms);
  });
}

void propose(const std::shared_ptr<wanted_write>& w) {
  if (w->ttl_ms || w->has_idempotency_key) return propose_as_transaction(w);
  auto command = w->is_put ? kv::encode(kv::put{w->key, w->call->request().body, w->when.condition})
                           : kv::encode(kv::erase{w->key, w->when.condition});
  w->view->group(std::string(processors::key_value::group_name))
      .propose(raft::bytes(std::move(command)), with_trace(w->call, w->options),
               on_strand(
                   w->call,
                   [w](const troupe::response& applied) {
                     const auto r = kv::decode_write_reply(applied.data.view());
                     r ? conclude(w, *r) : w->call->respond(unreadable(r.error().what));
                   },
                   [](const error& e) { return answer_of(e); }));
}

void write(const exchange_ptr& call, const view_ptr& view, const std::string& key, bool is_put) {
  const auto& r = call->request();
  if (auto refused = reject_key(key)) return call->respond(std::move(*refused));
  if (is_put && r.body.size() > kv::value_bytes_max) {
    return call->respond(
        answer_of({error_code::too_large,
                   "value: has more than " + std::to_string(kv::value_bytes_max) + " bytes",
                   {}}));
  }
  const auto condition = read_condition(r, is_put);
  if (!condition) return call->respond(condition.error());
  const auto query = read_query(r, propose_options{}.timeout);
  if (!query) return call->respond(query.error());
  propose_options options;
  options.timeout = query->timeout;
  std::optional<std::uint64_t> ttl_ms;
  if (const auto text = query->values.find("ttl_ms")) {
    ttl_ms = parse_number(*text, 1, kv::ttl_ms_max);
    if (!ttl_ms) {
      return call->respond(
          invalid_argument("ttl_ms: is not a number from 1 to " + std::to_string(kv::ttl_ms_max)));
    }
  }
  const bool has_idempotency_key = r.header("Idempotency-Key").has_value();
  if (has_idempotency_key && !condition->others.empty()) {
    return call->respond(invalid_argument("If-Match: may name one version with Idempotency-Key"));
  }
  propose(std::make_shared<wanted_write>(
      wanted_write{call, view, key, is_put, *condition, options, ttl_ms, has_idempotency_key}));
}

/// What a reader makes depend on the version that stands.
struct reader_tags {
  std::optional<tag_list> match;
  std::optional<tag_list> none_match;
};

response found(page_or_error page, const reader_tags& when) {
  if (!page) return unreadable(page.error().message);
  if (page->entries.empty()) return answer_of(404, "not_found", "the key is absent");
  auto* const r = &page->entries.front();
  if (when.match && !when.match->names(r->version, false)) {
    return mismatch({false, true, r->version});
  }
  response answer;
  answer.headers.emplace_back("ETag", etag_of(r->version));
  if (r->expires_ms != 0) {
    answer.headers.emplace_back("Troupe-Expires-Ms", std::to_string(r->expires_ms));
  }
  if (when.none_match && when.none_match->names(r->version, true)) {
    answer.status = 304;
    return answer;
  }
  answer.content_type = "application/octet-stream";
  answer.body = std::move(r->value);
  return answer;
}

void read(const exchange_ptr& call, cluster_view& view, const std::string& key) {
  const auto& r = call->request();
  if (auto refused = reject_key(key)) return call->respond(std::move(*refused));
  const auto query = read_query(r, query_options{}.timeout);
  if (!query) return call->respond(query.error());
  const auto options = read_options(*query);
  if (!options) return call->respond(options.error());
  const auto match = tags_in(r, "If-Match");
  if (!match) return call->respond(match.error());
  // A tag that cannot be read only costs the value once more.
  const auto none_match = tags_in(r, "If-None-Match");
  if (!none_match && trimmed(r.header("If-None-Match").value_or("")).empty()) {
    return call->respond(none_match.error());
  }
  read_range(call, view, {.prefix = key, .is_key = true}, *options,
             [call, when = reader_tags{*match, none_match ? *none_match : std::nullopt}](
                 page_or_error page) { call->respond(found(std::move(page), when)); });
}

/// Not by way of a JSON value, whose printer would examine each character of a large value. Neither
/// percent-encoding nor Base64 has any that needs an escape.
response page(const page_or_error& r) {
  if (!r) return unreadable(r.error().message);
  constexpr std::size_t framing_bytes_max = 96;  // of an item, and of the page
  auto bytes = framing_bytes_max + 3 * (r->next ? r->next->size() : 0);
  for (const auto& i : r->entries) {
    bytes += framing_bytes_max + 3 * i.key.size() + i.value.size() / 3 * 4;
  }
  std::string body = R"({"items":[)";
  body.reserve(bytes);
  for (const auto& i : r->entries) {
    if (body.back() != '[') body += ',';
    body.append(R"({"key":")").append(percent_encode(i.key));
    body.append(R"(","version":)").append(to_string(i.version)).append(R"(,"value":")");
    codec::append_base64(body, i.value);
    body += '"';
    if (i.expires_ms != 0) body.append(R"(,"expires_ms":)").append(std::to_string(i.expires_ms));
    body += '}';
  }
  body.append(R"(],"next":)").append(r->next ? '"' + percent_encode(*r->next) + '"' : "null");
  body += '}';
  return {200, std::move(body), std::string(json_type), {}};
}

void list(const exchange_ptr& call, cluster_view& view, const guard& door) {
  const auto query = read_query(call->request(), query_options{}.timeout);
  if (!query) return call->respond(query.error());
  const auto watch = query->values.find("watch").value_or("false");
  if (equal_ignoring_case(watch, "true")) return watch_keys(call, view, *query, door);
  if (!equal_ignoring_case(watch, "false")) {
    return call->respond(invalid_argument("watch: is neither true nor false"));
  }
  for (const std::string name : {"cursor", "key", "wait_ms"}) {
    if (!query->values.find(name)) continue;
    return call->respond(
        invalid_argument(name + ": needs watch=true; a list takes `prefix` and `from`"));
  }
  const auto options = read_options(*query);
  if (!options) return call->respond(options.error());
  kv::range q;
  q.prefix = query->values.find("prefix").value_or("");
  q.from = query->values.find("from").value_or("");
  if (q.prefix.size() > kv::key_bytes_max || q.from.size() > kv::key_bytes_max) {
    return call->respond(invalid_argument("prefix, from: at most 4096 bytes each"));
  }
  if (const auto text = query->values.find("limit")) {
    const auto limit = parse_number(*text, 1, kv::list_limit_max);
    if (!limit) return call->respond(invalid_argument("limit: is not a number from 1 to 1000"));
    q.limit = static_cast<std::uint32_t>(*limit);
  }
  read_range(call, view, q, *options, [call](const page_or_error& r) { call->respond(page(r)); });
}

}  // namespace

void add_key_value_routes(router& routes, const view_ptr& view, const guard& door) {
  const std::string one = "/kv/v1/{key...}";
  routes.add("PUT", one, [view](const exchange_ptr& call, const std::string& key) {
    write(call, view, key, true);
  });
  routes.add("DELETE", one, [view](const exchange_ptr& call, const std::string& key) {
    write(call, view, key, false);
  });
  routes.add("GET", one,
             [view](const exchange_ptr& call, const std::string& key) { read(call, *view, key); });
  routes.add("GET", "/kv/v1", [view, &door](const exchange_ptr& call, const std::string&) {
    list(call, *view, door);
  });
  routes.add("POST", "/kv/v1", [view](const exchange_ptr& call, const std::string&) {
    post_transaction(call, view);
  });
  routes.add("POST", "/admin/v1/kv/forget-events",
             [view](const exchange_ptr& call, const auto&) { forget_key_events(call, *view); });
}

}  // namespace troupe::http
