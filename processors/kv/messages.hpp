// messages: the key-value store's transactions, reads with deadlines, and events (messages.cpp).
// Unlike those of key_value_messages.hpp, the structs own their strings. Independent of how keys
// are stored.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "processors/key_value_messages.hpp"
#include "troupe/outcome.hpp"

namespace troupe::processors::kv {

/// Conditions and steps of both branches together.
inline constexpr std::size_t transaction_items_max = 128;
inline constexpr std::uint64_t ttl_ms_max = 315'360'000'000;  ///< ten years
inline constexpr std::size_t event_value_bytes_max = 64U << 10U;

// The values of these enums are in the log or the state: never renumber them.
enum class check_kind : std::uint8_t { absent = 0, exists = 1, version = 2, value = 3 };
enum class step_kind : std::uint8_t { put = 0, erase = 1, get = 2 };
enum class change_kind : std::uint8_t { put = 0, erase = 1, expire = 2 };

/// A condition of a transaction. has_version() and has_value() are false for an absent key.
struct check {
  check_kind kind = check_kind::exists;
  std::string key{};
  raft::log_index version{};
  std::string value{};

  static check absent(std::string key) { return {check_kind::absent, std::move(key)}; }
  static check exists(std::string key) { return {check_kind::exists, std::move(key)}; }
  static check has_version(std::string key, raft::log_index version) {
    return {check_kind::version, std::move(key), version};
  }
  static check has_value(std::string key, std::string value) {
    return {check_kind::value, std::move(key), {}, std::move(value)};
  }
};

/// An operation of a transaction. It sees the steps before it.
struct step {
  step_kind kind = step_kind::get;
  std::string key{};
  std::string value{};
  std::optional<std::uint64_t> ttl_ms{};  ///< 1 to ttl_ms_max

  /// A put without `ttl` removes the key's TTL.
  static step put(std::string key, std::string value,
                  std::optional<std::chrono::milliseconds> ttl = {}) {
    step made{step_kind::put, std::move(key), std::move(value)};
    if (ttl) made.ttl_ms = static_cast<std::uint64_t>(ttl->count());
    return made;
  }
  static step erase(std::string key) { return {step_kind::erase, std::move(key)}; }
  static step get(std::string key) { return {step_kind::get, std::move(key)}; }
};

/// Runs `then` if all conditions hold, and `otherwise` if not, as one atomic write.
struct transaction {
  std::vector<check> conditions{};
  std::vector<step> then{};
  std::vector<step> otherwise{};
};

struct entry {
  std::string key{};
  raft::log_index version{};  ///< none if the key is absent
  std::string value{};
  std::uint64_t expires_ms = 0;  ///< cluster time since 1970; 0 without a TTL

  [[nodiscard]] bool exists() const { return !version.is_none(); }
};

struct transaction_result {
  bool succeeded = false;           ///< all conditions held
  raft::log_index version{};        ///< of everything that the transaction wrote
  raft::log_index found_version{};  ///< of the key of the first condition that did not hold
  /// For each step that ran: what a put stored, an erase deleted or a get found. Only a get has the
  /// value.
  std::vector<entry> results{};
};

/// Like kv::list. With `is_key`, it reads only the key `prefix`.
struct range {
  std::string prefix{};
  std::string from{};
  std::uint32_t limit = 100;
  bool is_key = false;
};

struct page {
  std::vector<entry> entries{};
  std::optional<std::string> next{};  ///< `from` of the next page; absent at the end
};

struct change {
  change_kind kind = change_kind::put;
  std::string key{};
  std::optional<std::string> value{};  ///< of a put, up to event_value_bytes_max
  std::uint64_t expires_ms = 0;
};

/// The changes of one write, transaction or round of expiries, in order.
struct event {
  raft::log_index version{};
  std::vector<change> changes{};
};

/// The name of the call (durable/protocol.hpp) whose message is a transaction.
inline constexpr std::string_view transaction_call = "transaction";
/// From level 5: drops the events below the big-endian u64 in its message. The reply has the
/// cursor, and a value that is empty unless some of those events are left.
inline constexpr std::string_view forget_events_call = "forget";

std::string encode(const transaction& sent);
std::string encode(const transaction_result& result);
std::string encode(const range& wanted);
std::string encode(const page& result);
std::string encode(const event& recorded);

// Error: invalid_argument, naming the field.
outcome<transaction> decode_transaction(std::string_view bytes);
outcome<transaction_result> decode_transaction_result(std::string_view bytes);
outcome<range> decode_range(std::string_view bytes);
outcome<page> decode_page(std::string_view bytes);
outcome<event> decode_event(std::string_view bytes);
/// The key of each change. They point into `bytes`.
outcome<std::vector<std::string_view>> keys_of_event(std::string_view bytes);

// Whether the bytes start like such a message. They do not validate the rest.
bool is_range(std::string_view bytes);
bool is_erase(std::string_view bytes);

/// A node that has only the plain operations rejects the others as malformed. This says why.
error explained(error failure);

}  // namespace troupe::processors::kv
