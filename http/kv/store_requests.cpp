#include "http/kv/store_requests.hpp"

#include <algorithm>
#include <array>
#include <stdexcept>

#include "durable/host/hosted_store.hpp"
#include "http/actors/event_feed.hpp"
#include "http/kv/transaction_json.hpp"
#include "http/wire/json_answer.hpp"
#include "persistence/big_endian.hpp"
#include "processors/kv/key_value.hpp"
#include "troupe/node.hpp"

namespace troupe::http {

namespace {

namespace kv = processors::kv;

std::shared_ptr<durable::hosted_store> store_of(cluster_view& view) {
  auto* const running = dynamic_cast<node*>(&view);
  if (running == nullptr) return nullptr;
  return durable::find_store(*running, std::string(processors::key_value::group_name));
}

response store_missing() {
  return answer_of(kv::explained(
      {error_code::refused, "kv: has only plain operations", {}, error_reason::unsupported}));
}

template <class T>
T value_or_throw(outcome<T> decoded) {
  if (!decoded) throw std::runtime_error(decoded.error().message);
  return *std::move(decoded);
}

std::string plain_query(const kv::range& wanted) {
  return wanted.is_key ? kv::encode(kv::get{wanted.prefix})
                       : kv::encode(kv::list{wanted.prefix, wanted.from, wanted.limit});
}

page_or_error page_of_plain_reply(std::string_view bytes, bool is_key) {
  const auto unreadable = [](const codec::decode_error& e) {
    return raft::unexpected(error{error_code::invalid_argument, e.what, {}});
  };
  kv::page page;
  if (is_key) {
    const auto one = kv::decode_get_reply(bytes);
    if (!one) return unreadable(one.error());
    if (one->found) page.entries.push_back({{}, one->version, std::string(one->value)});
    return page;
  }
  const auto listed = kv::decode_list_reply(bytes);
  if (!listed) return unreadable(listed.error());
  for (const auto& item : listed->items) {
    page.entries.push_back({std::string(item.key), item.version, std::string(item.value)});
  }
  if (listed->next) page.next = std::string(*listed->next);
  return page;
}

/// Never too large: the limits of a transaction keep it below 13 MiB.
raft::expected<std::string, error> json_of_event(std::string_view bytes, std::size_t /*max*/) {
  constexpr std::array<const char*, 3> kind_names{"put", "delete", "expire"};
  const auto event = value_or_throw(kv::decode_event(bytes));
  auto changes = nlohmann::ordered_json::array();
  for (const auto& change : event.changes) {
    auto& one = changes.emplace_back();
    one["kind"] = kind_names.at(static_cast<std::size_t>(change.kind));
    one["key"] = percent_encode(change.key);
    if (change.kind == kv::change_kind::put) one["value"] = nullptr;
    if (change.value) one["value"] = base64_encode(*change.value);
    if (change.expires_ms != 0) one["expires_ms"] = change.expires_ms;
  }
  return json_answer({{"version", event.version.value()}, {"changes", std::move(changes)}}).body;
}

}  // namespace

void transact(const exchange_ptr& call, cluster_view& view, const kv::transaction& wanted,
              std::chrono::milliseconds timeout,
              std::function<void(const kv::transaction_result&)> then) {
  const auto key = call->request().header("Idempotency-Key");
  if (auto problem = key ? durable::check_key("Idempotency-Key", *key) : error{};
      problem.code != error_code::ok) {
    return call->respond(answer_of(problem));
  }
  const auto store = store_of(view);
  if (!store) return call->respond(store_missing());
  propose_options options;
  options.timeout = timeout;
  store->call({.name = std::string(kv::transaction_call),
               .message = kv::encode(wanted),
               .caller = call->user(),
               .idempotency_key = std::string(key.value_or(""))},
              with_trace(call, options),
              on_strand(
                  call,
                  [then = std::move(then)](const troupe::response& applied) {
                    const auto reply = reply_in<durable::call_reply>(applied);
                    then(value_or_throw(kv::decode_transaction_result(reply.value)));
                  },
                  [](const error& e) { return answer_of(kv::explained(e)); }));
}

void read_range(const exchange_ptr& call, cluster_view& view, const kv::range& wanted,
                const query_options& options, std::function<void(page_or_error)> then) {
  // A subclass of key_value may override query() and know only the plain queries. It has no TTLs.
  const bool is_plain = store_of(view) == nullptr;
  view.group(std::string(processors::key_value::group_name))
      .query(raft::bytes(is_plain ? plain_query(wanted) : kv::encode(wanted)), options,
             on_strand(
                 call,
                 [is_plain, is_key = wanted.is_key,
                  then = std::move(then)](const troupe::response& answered) {
                   const auto bytes = answered.data.view();
                   then(is_plain ? page_of_plain_reply(bytes, is_key) : kv::decode_page(bytes));
                 },
                 [](const error& e) { return answer_of(e); }));
}

void post_transaction(const exchange_ptr& call, const view_ptr& view) {
  const auto query = read_query(call->request(), propose_options{}.timeout);
  if (!query) return call->respond(query.error());
  auto parse = [call, view, timeout = query->timeout] {
    auto parsed = transaction_from_json(call->request().body);
    if (!parsed) return call->respond(answer_of(parsed.error()));
    const auto wanted = std::make_shared<const kv::transaction>(*std::move(parsed));
    call->post([call, view, timeout, wanted] {
      transact(call, *view, *wanted, timeout, [call, wanted](const auto& result) {
        const auto is_write = [](const kv::step& one) { return one.kind != kv::step_kind::get; };
        respond_within_budget(
            call, json_text_response(json_of_result(*wanted, result)),
            std::ranges::any_of(result.succeeded ? wanted->then : wanted->otherwise, is_write));
      });
    });
  };
  call->request().body.size() > inline_json_bytes_max ? post_aside(call, parse) : parse();
}

void watch_keys(const exchange_ptr& call, cluster_view& view, const query_string& query,
                const guard& door) {
  const auto key = query.values.find("key");
  const auto prefix = query.values.find("prefix");
  if (key && prefix) return call->respond(invalid_argument("key and prefix exclude each other"));
  if (query.values.find("from")) {
    return call->respond(invalid_argument("from: a watch takes a cursor in its place"));
  }
  const auto watched = key ? *key : prefix.value_or("");
  if (watched.size() > kv::key_bytes_max || (key && key->empty())) {
    return call->respond(invalid_argument(key ? "key: must have 1 to 4096 bytes"
                                              : "prefix: has more than 4096 bytes"));
  }
  const auto store = store_of(view);
  if (!store) return call->respond(store_missing());
  const auto poll = [store](const std::string& account, const durable::poll_query& sent,
                            const query_options& options, completion done) {
    return store->watch(account, sent, options, std::move(done));
  };
  serve_events(call,
               {.actor = {std::string(key ? durable::key_watch : durable::prefix_watch),
                          std::string(watched)},
                .poll = poll,
                .to_json = json_of_event,
                .recovery = "get a new cursor, read the keys again, and watch from that cursor",
                .need = need_of(call->request())},
               door);
}

void forget_key_events(const exchange_ptr& call, cluster_view& view) {
  const auto query = read_query(call->request(), propose_options{}.timeout);
  if (!query) return call->respond(query.error());
  const auto before = parse_number(query->values.find("before").value_or(""), 0, UINT64_MAX);
  if (!before) return call->respond(invalid_argument("before: missing or not a number"));
  const auto store = store_of(view);
  if (!store) return call->respond(json_answer({{"next_event", 0}, {"has_more", false}}));
  durable::call_command forget{.name = std::string(kv::forget_events_call)};
  persistence::append_big_endian(forget.message, *before);
  propose_options options;
  options.timeout = query->timeout;
  store->call(std::move(forget), options, [call](const result& applied) {
    if (!applied) return call->respond(answer_of(kv::explained(applied.error())));
    const auto done = reply_in<durable::call_reply>(*applied);
    call->respond(
        json_answer({{"next_event", done.cursor.event}, {"has_more", !done.value.empty()}}));
  });
}

void release_key_watches(cluster_view& view) {
  if (const auto store = store_of(view)) store->release_polls();
}

}  // namespace troupe::http
