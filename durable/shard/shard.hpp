// shard: runs its share of an app's actors as an ordinary processor. Their state, timers, messages,
// effects and events are rows of the group's state. Independent of clocks, threads and the network:
// time comes from the stamps of entries, and a driver (driver.hpp) proposes the work that is due.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "durable/app_definition.hpp"
#include "durable/protocol.hpp"
#include "durable/shard/storage/commit_summary.hpp"
#include "durable/shard/storage/limits.hpp"
#include "troupe/processor.hpp"

namespace troupe::durable {

class cached_batch;
struct entry_caches;
struct shard_record;
struct shard_write;
class table_history;
class tenant_memory;

/// Whose shard it is, in an app with a group for each tenant.
struct shard_tenant {
  std::string name{};  ///< the key of its group
  /// From share_tenant_memory(). If it is null, this shard has the budget of the whole app.
  std::shared_ptr<tenant_memory> memory{};
};

/// The caches that a node's tenants of this app share. Those that were used least recently go.
std::shared_ptr<tenant_memory> share_tenant_memory(const app_definition& app,
                                                   const shard_limits& limits = {});

/// A subclass may add the leadership hooks, which this class does not use.
class shard : public processor {
 public:
  /// Called from loaded() and committed(). It must not block.
  using listener = std::function<void(const commit_summary&)>;

  /// `index` is below the app's shard count.
  explicit shard(std::shared_ptr<const app_definition> app, listener on_commit = {},
                 shard_limits limits = {}, std::uint32_t index = 0);
  /// For an app that has_tenants(). It is shard 0 of 1. Another tenant's message needs
  /// command::time and command::lineage, in place of a stamp.
  shard(std::shared_ptr<const app_definition> app, listener on_commit, shard_limits limits,
        shard_tenant tenant);
  ~shard() override;

  [[nodiscard]] std::string group() const override { return group_; }
  /// While incompatibility() is set, throws schema_conflict. The node then holds the entry back,
  /// and reports the reason.
  reply apply(const command& entry, state_batch& batch) override;
  [[nodiscard]] reply query(std::string_view request, const state_view& view) const override;
  [[nodiscard]] bool query_may_scan(std::string_view request) const override;
  [[nodiscard]] bool frees_space(std::string_view request) const override;
  void loaded(const state_view& view) override;
  void committed() override;

  /// Gives queries this node's cluster time, or 0 if it is unknown. Without it they see the time of
  /// the last entry. Call it before the first query; `now_ms` is called from any thread.
  void set_query_clock(std::function<std::uint64_t()> now_ms) { query_clock_ = std::move(now_ms); }
  /// A monotonic clock for handler_report::elapsed_ms. It is read for each entry and each handler,
  /// so it must be cheap. Nothing that the shard writes depends on it.
  void set_handler_clock(std::uint64_t (*now_ms)()) { handler_clock_ = now_ms; }

  // These may be called from any thread.

  /// The schema that calls are checked against: the stored one, or before that the program's own.
  [[nodiscard]] std::shared_ptr<const schema> active_schema() const;
  /// How this program's schema or shard count conflicts with the stored one; ok if it does not.
  [[nodiscard]] error incompatibility() const;

 private:
  /// A stored schema, decoded and compared with the program's.
  struct checked_schema {
    std::uint64_t hash = 0;  ///< 0 if none is stored
    std::shared_ptr<const schema> active;
    error conflict;
    shard_place place{};                      ///< that is stored with it
    std::shared_ptr<const schema> earlier{};  ///< see worker_versions.hpp
    std::uint64_t earlier_hash = 0;
    bool has_live_runs = false;

    [[nodiscard]] bool is_of(const shard_record& record) const;
  };

  shard(std::shared_ptr<const app_definition> app, listener on_commit, shard_limits limits,
        std::uint32_t index, shard_tenant tenant);

  /// What entries keep in memory. loaded() replaces it, because a handler that was abandoned
  /// (actors/applying/handler_call.hpp) may still use the old one.
  struct entry_memory;

  reply apply_mail(const command& entry, state_batch& rows);
  /// Also finds the caches again, or starts new ones.
  [[nodiscard]] std::shared_ptr<entry_memory> memory_for_entry();
  [[nodiscard]] shard_write begin_write(cached_batch& batch, entry_memory& memory);
  /// After an entry that has written.
  void end_write(shard_write& w, cached_batch& batch);
  void drop_caches();
  [[nodiscard]] std::shared_ptr<const checked_schema> schema_of(const shard_record& record,
                                                                const state_view& view) const;
  [[nodiscard]] shard_record load_record(const state_view& view) const;
  [[nodiscard]] error conflict_with(const schema& declared, const shard_place& place) const;
  [[nodiscard]] shard_status reported(shard_status status) const;
  void publish(std::shared_ptr<const checked_schema> current);

  const std::shared_ptr<const app_definition> app_;
  const listener on_commit_;
  const shard_limits limits_;
  const shard_place place_;
  const shard_tenant tenant_;
  const std::string group_;
  const std::unique_ptr<table_history> history_;  ///< only in a worker app
  std::function<std::uint64_t()> query_clock_;
  std::uint64_t (*handler_clock_)() = nullptr;
  std::shared_ptr<entry_memory> memory_;
  std::weak_ptr<entry_caches> kept_caches_;  ///< by the tenant_memory, between commits
  /// It gets its status only in committed(), from the cache.
  commit_summary uncommitted_;
  /// How many of its handlers are from entries that have succeeded.
  std::size_t kept_reports_ = 0;
  bool has_written_ = false;                       ///< since the last commit
  std::shared_ptr<const checked_schema> applied_;  ///< as of the last entry
  mutable std::mutex mutex_;
  std::shared_ptr<const checked_schema> committed_;  ///< written under mutex_
};

/// What a shard gets in place of a command that an operator has skipped: skipped_mark, and then the
/// command. To set actors aside instead, the mark is doubled, and followed by each actor with a
/// space after it, and a newline.
std::string marked_as_skipped(std::string_view command, const std::set<std::string>& set_aside);

}  // namespace troupe::durable
