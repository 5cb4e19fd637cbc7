// Implements troupe/kv.hpp on the client of apps, which has the retries and the watch loop.
#include <utility>

#include "actors/watched_future.hpp"
#include "durable/api/app_client.hpp"
#include "durable/host/hosted_store.hpp"
#include "processors/kv/key_value.hpp"
#include "troupe/kv.hpp"

namespace troupe {
namespace {

using encoded_outcome = outcome<durable::encoded_reading>;

/// `start` gets the function that fulfils the future.
template <class T, class Start>
std::future<outcome<T>> as_future(const Start& start) {
  return watched_future::of<outcome<T>>(start);
}

template <class T>
durable::reading_callback decoding(outcome<T> (*decode)(std::string_view),
                                   kv_client::callback<T> done) {
  return [decode, done = std::move(done)](const encoded_outcome& r) {
    done(r ? decode(r->value) : outcome<T>(raft::unexpected(kv::explained(r.error()))));
  };
}

subscription watch_store(const durable::app_client& store, std::string_view type, std::string key,
                         const cursor& from, kv_client::watcher each) {
  auto deliver = [each = std::move(each)](const outcome<std::string>& bytes, const cursor& at) {
    auto event = bytes ? kv::decode_event(*bytes)
                       : outcome<kv::event>(raft::unexpected(kv::explained(bytes.error())));
    const bool continues = event.has_value();
    each(std::move(event), at);
    return continues;
  };
  return store.watch({std::string(type), std::move(key)}, from, std::move(deliver));
}

}  // namespace

kv_client::kv_client(client& through)
    : store_(durable::connect(through, std::string(processors::key_value::group_name))) {}

kv_client::kv_client(node& through)
    : store_(durable::connect(through, std::string(processors::key_value::group_name))) {}

kv_client::kv_client(std::shared_ptr<durable::app_client> through) : store_(std::move(through)) {}

std::future<outcome<kv::entry>> kv_client::get(std::string key, const call_options& options) const {
  return as_future<kv::entry>([&](const callback<kv::entry>& done) {
    list({.prefix = key, .is_key = true}, options, [key, done](outcome<kv::page> r) {
      if (!r) return done(raft::unexpected(std::move(r).error()));
      done(r->entries.empty() ? kv::entry{key} : std::move(r->entries.front()));
    });
  });
}

void kv_client::list(const kv::range& wanted, const call_options& options,
                     callback<kv::page> done) const {
  store_->query({}, {{}, kv::encode(wanted)}, options, decoding(kv::decode_page, std::move(done)));
}

std::future<outcome<kv::page>> kv_client::list(const kv::range& wanted,
                                               const call_options& options) const {
  return as_future<kv::page>([&](const auto& done) { list(wanted, options, done); });
}

std::future<outcome<kv::entry>> kv_client::put(std::string key, std::string value,
                                               std::optional<std::chrono::milliseconds> ttl,
                                               const call_options& options) const {
  return run(kv::step::put(std::move(key), std::move(value), ttl), options);
}

std::future<outcome<kv::entry>> kv_client::erase(std::string key,
                                                 const call_options& options) const {
  return run(kv::step::erase(std::move(key)), options);
}

std::future<outcome<kv::entry>> kv_client::run(kv::step only, const call_options& options) const {
  kv::transaction wanted;
  wanted.then.push_back(std::move(only));
  return as_future<kv::entry>([&](const callback<kv::entry>& done) {
    transact(wanted, options, [done](outcome<kv::transaction_result> r) {
      if (!r) return done(raft::unexpected(std::move(r).error()));
      done(std::move(r->results.at(0)));
    });
  });
}

void kv_client::transact(const kv::transaction& wanted, const call_options& options,
                         callback<kv::transaction_result> done) const {
  store_->call({}, {std::string(kv::transaction_call), kv::encode(wanted)}, options,
               decoding(kv::decode_transaction_result, std::move(done)));
}

std::future<outcome<kv::transaction_result>> kv_client::transact(
    const kv::transaction& wanted, const call_options& options) const {
  return as_future<kv::transaction_result>(
      [&](const auto& done) { transact(wanted, options, done); });
}

std::future<outcome<cursor>> kv_client::current_cursor(const call_options& options) const {
  return as_future<cursor>([&](const callback<cursor>& done) {
    store_->call({}, {std::string(durable::record_events_call), {}}, {.timeout = options.timeout},
                 [done](const encoded_outcome& r) {
                   if (!r) return done(raft::unexpected(kv::explained(r.error())));
                   done(r->at);
                 });
  });
}

subscription kv_client::watch_prefix(std::string prefix, const cursor& from, watcher each) const {
  return watch_store(*store_, durable::prefix_watch, std::move(prefix), from, std::move(each));
}

subscription kv_client::watch_key(std::string key, const cursor& from, watcher each) const {
  return watch_store(*store_, durable::key_watch, std::move(key), from, std::move(each));
}

}  // namespace troupe
