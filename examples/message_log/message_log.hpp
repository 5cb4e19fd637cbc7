// message_log: topics with retention and consumers, for many tenants. Each tenant has a Raft group
// of its own, and the start of a key names it: `acme/orders` is a topic in the group `log:acme`.
// Appending costs credit, which tenants can transfer to each other.
#pragma once

#include <chrono>
#include <cstdint>
#include <format>
#include <map>
#include <string>
#include <troupe/actor.hpp>
#include <vector>

namespace message_log {

// clang-format off
struct top_up   { std::int64_t amount = 0;                 TROUPE_FIELDS(top_up, amount) };
struct transfer { std::string to; std::int64_t amount = 0; TROUPE_FIELDS(transfer, to, amount) };
struct credit   { std::int64_t amount = 0;                 TROUPE_FIELDS(credit, amount) };
struct show     { TROUPE_FIELDS(show) };
// clang-format on

/// A tenant's credit, under the key `TENANT/`.
struct wallet {
  std::int64_t balance = 0;
  std::map<troupe::request_id, std::int64_t> sent;  ///< the transfers that have no response yet
  TROUPE_FIELDS(wallet, balance, sent)
  TROUPE_SHARD_SEPARATOR("/")
  using api = troupe::list<top_up, transfer, show>;
  using internal = troupe::list<credit, troupe::response_of<void>>;

  troupe::outcome<std::int64_t> on(troupe::context&, top_up m) {
    if (m.amount < 1 || m.amount > 1'000'000'000) return troupe::reject("invalid amount");
    return balance += m.amount;
  }
  troupe::outcome<std::int64_t> on(troupe::context& c, const transfer& m) {
    if (m.amount < 1 || m.amount > balance) return troupe::reject("invalid amount");
    sent[c.request<wallet>(m.to + "/", credit{m.amount})] = m.amount;
    return balance -= m.amount;
  }
  void on(troupe::context&, credit m) { balance += m.amount; }
  // After an error, such as a tenant that does not exist, the amount has not arrived.
  void on(troupe::context&, const troupe::response_of<void>& response) {
    if (!response) balance += sent.at(response.id);
    sent.erase(response.id);
  }
  std::int64_t on(const troupe::context&, show) const { return balance; }
};

// clang-format off
struct record { std::int64_t offset = 0; std::string text;  TROUPE_FIELDS(record, offset, text) };
struct append { std::string text;                           TROUPE_FIELDS(append, text) };
struct fetch  { std::string consumer;                       TROUPE_FIELDS(fetch, consumer) };
struct commit { std::string consumer; std::int64_t to = 0;  TROUPE_FIELDS(commit, consumer, to) };
struct retain { std::int64_t seconds = 0;                   TROUPE_FIELDS(retain, seconds) };
struct expire { std::int64_t offset = 0;                    TROUPE_FIELDS(expire, offset) };
// clang-format on

struct topic {
  std::int64_t last = 0;  ///< the offset of the newest record; the first has 1
  std::int64_t retention_seconds = 86'400;
  TROUPE_FIELDS(topic, last, retention_seconds)
  TROUPE_SHARD_SEPARATOR("/")
  using api = troupe::list<append, fetch, commit, retain>;
  using internal = troupe::list<expire>;
  using event = record;

  static std::string row(std::int64_t offset) { return std::format("{:020}", offset); }

  std::int64_t on(troupe::context& c, const append& m) {
    const record added{++last, m.text};
    c.table<record>("records").put(row(last), added);
    c.publish(added);
    c.send_after<topic>(c.key(), std::chrono::seconds(retention_seconds), expire{last});
    c.send<wallet>(c.key().substr(0, c.key().find('/')) + "/", credit{-1});
    return last;
  }
  void on(troupe::context& c, expire m) { c.table<record>("records").erase(row(m.offset)); }
  // It applies to the records that are appended from now on.
  troupe::outcome<void> on(troupe::context&, retain m) {
    if (m.seconds < 1) return troupe::reject("seconds must be at least 1");
    retention_seconds = m.seconds;
    return {};
  }
  troupe::outcome<void> on(troupe::context& c, const commit& m) {
    if (m.to < 1 || m.to > last) return troupe::reject("no record has had this offset");
    c.table<std::int64_t>("consumers").put(m.consumer, m.to);
    return {};
  }
  // The records after the consumer's last commit, up to about 64 KiB.
  std::vector<record> on(const troupe::context& c, const fetch& m) const {
    std::vector<record> page;
    std::size_t bytes = 0;
    const auto done = c.table<std::int64_t>("consumers").get(m.consumer).value_or(0);
    c.table<record>("records").scan(row(done + 1), [&](std::string_view, const record& one) {
      page.push_back(one);
      return (bytes += sizeof(one) + one.text.size()) < 65'536;
    });
    return page;
  }
};

inline troupe::app app() {
  return troupe::app("log").actors<topic, wallet>().shard_per_tenant();
}

}  // namespace message_log
