// detached_backend: lets a handler run on copies of an actor's rows, without a shard. Whatever the
// handler sends, starts or publishes is dropped, and the time is 0.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>

#include "codec/feature.hpp"
#include "durable/app_definition.hpp"

namespace troupe::durable {

/// By table, then by key.
using copied_tables = std::map<std::string, std::map<std::string, std::string>>;

class detached_backend final : public context_backend {
 public:
  /// The schema must outlive it.
  detached_backend(const schema& active, std::string key, copied_tables tables)
      : active_(active), key_(std::move(key)), tables_(std::move(tables)) {}

  [[nodiscard]] const std::string& key() const override { return key_; }
  [[nodiscard]] std::int64_t now_ms() const override { return 0; }
  [[nodiscard]] const std::string& caller() const override { return no_caller_; }
  [[nodiscard]] std::uint32_t version() const override { return active_.version; }
  [[nodiscard]] bool supports(codec::feature /*wanted*/) const override { return true; }
  [[nodiscard]] const schema& active_schema() const override { return active_; }
  [[nodiscard]] const actor_address* sender() const override { return nullptr; }
  std::uint64_t random() override { return new_id(); }

  // NOLINTBEGIN(readability-named-parameter): these ignore their arguments
  void log(std::string_view) override {}
  void send(const actor_definition&, std::string_view, const handler_definition&,
            std::string) override {}
  std::uint64_t request(const actor_definition&, std::string_view, const handler_definition&,
                        std::string) override {
    return new_id();
  }
  void respond(const work_item&) override {}
  void send_at(std::int64_t, const actor_definition&, std::string_view, const handler_definition&,
               std::string) override {}
  void set_deadline(std::uint64_t, std::int64_t) override {}
  void set_repeating_timer(std::string_view, std::string, const handler_definition&,
                           std::string) override {}
  void set_timer(std::string_view, std::int64_t, const handler_definition&, std::string) override {}
  void cancel_timer(std::string_view) override {}
  std::uint64_t effect(const effect_definition&, std::string) override { return new_id(); }
  std::uint64_t keyed_effect(const effect_definition&, std::string, std::string,
                             const effect_permit&) override {
    return new_id();
  }
  void cancel_effect(std::uint64_t) override {}
  void publish(std::string) override {}
  void add_dead_letter(std::string_view, std::string) override {}
  void add_dead_message(std::string_view, std::string_view, std::string) override {}
  void destroy() override {}
  void check_table(std::string_view, const row_type&, bool) override {}
  // NOLINTEND(readability-named-parameter)

  [[nodiscard]] std::optional<std::string> get_row(std::string_view table,
                                                   std::string_view key) const override {
    const auto found = rows(table).find(std::string(key));
    return found == rows(table).end() ? std::nullopt : std::optional(found->second);
  }
  // The scans read a copy, because the visitor may write.
  void scan_rows(std::string_view table, std::string_view from,
                 const row_visitor& visit) const override {
    const auto all = rows(table);
    for (const auto& [key, value] : all) {
      if (key >= from && !visit(key, value)) return;
    }
  }
  void scan_rows_reverse(std::string_view table, std::string_view before,
                         const row_visitor& visit) const override {
    const auto all = rows(table);
    for (const auto& [key, value] : all | std::views::reverse) {
      if ((before.empty() || key < before) && !visit(key, value)) return;
    }
  }
  [[nodiscard]] std::uint64_t count_rows(std::string_view table) const override {
    return rows(table).size();
  }
  void clear_rows(std::string_view table) override { rows(table).clear(); }
  void put_row(std::string_view table, std::string_view key, std::string value) override {
    rows(table)[std::string(key)] = std::move(value);
  }
  void erase_row(std::string_view table, std::string_view key) override {
    rows(table).erase(std::string(key));
  }

 private:
  std::uint64_t new_id() { return ++last_id_; }
  std::map<std::string, std::string>& rows(std::string_view table) const {
    return tables_[std::string(table)];
  }

  const schema& active_;
  const std::string key_;
  const std::string no_caller_;
  mutable copied_tables tables_;
  std::uint64_t last_id_ = 0;
};

}  // namespace troupe::durable
