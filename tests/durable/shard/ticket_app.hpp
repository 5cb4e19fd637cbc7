// ticket_app: an actor type whose handler runs any function of a test, under any schema options.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include "tests/durable/shard/test_shard.hpp"
#include "troupe/actor.hpp"

namespace troupe::durable::shard_test {

struct ticket;
using ticket_action = std::function<void(context&, ticket&)>;

struct perform {
  std::size_t action = 0;
  TROUPE_FIELDS(perform, action)
};

inline std::deque<ticket_action> ticket_actions;

inline perform doing(ticket_action action) {
  ticket_actions.push_back(std::move(action));
  return {ticket_actions.size() - 1};
}

struct ticket {
  std::string phase = "new";
  std::uint32_t version = 0;
  std::optional<std::int64_t> rank{};
  std::string notes{};
  TROUPE_FIELDS(ticket, phase, version, rank, notes)
  using api = list<perform>;
  using internal = list<response_of<void>>;

  void on(context& c, perform m) { ticket_actions.at(m.action)(c, *this); }
  void on(context& c, const response_of<void>& r) {
    notes += (r ? "ok" : std::string(name_of(r.error().code))) + " from " + c.sender()->key + ";";
  }
};

inline perform noting(const std::string& text) {
  return doing([text](context& /*c*/, ticket& t) { t.notes += text; });
}

struct ticket_options {
  std::uint32_t version = 1;
  std::vector<std::string> indexes{};
  std::uint64_t expiry_ms = 0;
  bool is_workflow = false;
  std::vector<schema_start> starts{};
  std::uint32_t shard_count = 1;
};

inline std::shared_ptr<const app_definition> tickets(const ticket_options& options = {}) {
  static const auto plain = app("tickets").actors<ticket>().definition().value();
  auto made = std::make_shared<app_definition>(*plain);
  made->version = made->schema.version = options.version;
  made->shard_count = options.shard_count;
  made->schema.starts = options.starts;
  auto& type = made->schema.actors.at("ticket");
  type.indexes = options.indexes;
  type.expiry_ms = options.expiry_ms;
  type.is_workflow = options.is_workflow;
  return made;
}

struct ticket_shard : test_shard {
  explicit ticket_shard(const ticket_options& options = {}, shard_limits limits = {},
                        codec::group_level first_level = codec::newest_group_level,
                        std::uint32_t shard_index = 0)
      : test_shard(limits, tickets(options), true, shard_index, first_level) {}

  /// Returns the handler's error message, or "".
  std::string run(const std::string& key, ticket_action action) {
    return call({{"ticket", key}, "perform", encode_value(doing(std::move(action)))})
        .failure.message;
  }
  void set_phase(const std::string& key, const std::string& phase) {
    run(key, [phase](context& /*c*/, ticket& t) { t.phase = phase; });
  }
  void activate(const ticket_options& options) {
    restart(tickets(options));
    version = options.version;
    const auto declared =
        apply(declare_command{encode_schema(tickets(options)->schema), status().place});
    if (!declared.success) throw std::runtime_error(declared.error);
  }
  void pass(std::uint64_t elapsed_ms) {
    stamp.time_ms += elapsed_ms;
    drain();
  }
  void control(actor_action action, const std::string& key) {
    apply(control_command{action, {"ticket", key}});
  }
  [[nodiscard]] inspect_reply inspect(const std::string& key) const {
    return read<inspect_reply>(inspect_query{{"ticket", key}});
  }
  [[nodiscard]] std::string notes_of(const std::string& key) const {
    const auto found = inspect(key);
    return found.exists ? decode_value<ticket>(found.state).value().notes : "";
  }
};

/// A key that belongs to this one of two shards.
inline std::string ticket_in_shard(std::uint32_t shard) {
  for (int n = 0;; ++n) {
    if (shard_of("ticket", std::to_string(n), 2) == shard) return std::to_string(n);
  }
}

}  // namespace troupe::durable::shard_test
