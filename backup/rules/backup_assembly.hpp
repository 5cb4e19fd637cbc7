// backup_assembly: turns the messages of backup/backup_saver.hpp into a backup file, and decides
// whether that may be missing writes. It keeps the place after the last complete group or app, from
// which any node can continue. Independent of where the messages come from and the bytes go.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "backup/rules/job_report.hpp"
#include "backup/rules/job_stream.hpp"
#include "codec/backup_format.hpp"

namespace troupe::groups {

/// What a node is to send.
struct backup_order {
  struct earlier_state {
    std::uint64_t index = 0;
    std::uint64_t hash = 0;
  };

  std::vector<std::string> selection{};  ///< of groups, apps and kinds; empty: all
  std::chrono::milliseconds timeout = std::chrono::seconds{30};  ///< of each wait for a leader
  /// Fail with `unreachable` without a majority of the directory, which another node may reach.
  bool needs_majority = false;
  std::map<std::string, earlier_state> earlier{};  ///< by group; the caller has these states
  std::optional<codec::backup_head> head{};        ///< of the backup to continue
  std::size_t saved = 0;                           ///< of its groups
};

std::string encode_order(const backup_order& order);
/// None if the text is malformed.
std::optional<backup_order> decode_order(std::string_view text);
/// In Base64, as the file has it.
std::string encode_head(const codec::backup_head& head);

struct saved_group {
  codec::backup_group group;
  std::uint64_t records = 0;
  std::uint64_t hash = 0;
  bool is_unchanged = false;  ///< copied from an earlier backup
  bool is_of_kind = false;

  /// While the backup was being made, or it could not be saved.
  [[nodiscard]] bool was_removed() const { return is_of_kind && group.index.is_none(); }
};

class backup_output {
 public:
  backup_output() = default;
  backup_output(const backup_output&) = delete;
  backup_output& operator=(const backup_output&) = delete;
  virtual ~backup_output() = default;

  /// Returns why it has failed; empty on success.
  [[nodiscard]] virtual std::string write(std::string_view bytes) = 0;
  /// Drops all but the first `bytes`. False if that is not possible, as in a pipe.
  [[nodiscard]] virtual bool cut_to(std::uint64_t bytes) = 0;
};

class backup_assembly {
 public:
  /// The file gets `made_ms`, since 1970, as its time.
  backup_assembly(backup_output& output, backup_order order, std::uint64_t made_ms);

  /// Groups that have not changed since this backup are copied from it. Call it first.
  void reuse(codec::backup_reader earlier, const std::vector<saved_group>& its_groups);
  /// Returns why it has failed; empty on success. Must not be used after a failure.
  [[nodiscard]] std::string take(job_message kind, std::string_view body);
  /// Drops the unfinished group or app, as before each further stream. False if the output cannot.
  [[nodiscard]] bool go_back();

  /// For the next stream. It has the head once that has come.
  [[nodiscard]] const backup_order& order() const { return order_; }
  [[nodiscard]] bool is_finished() const { return is_finished_; }
  /// In the order of the file, with the one in progress.
  [[nodiscard]] const std::vector<saved_group>& saved() const { return saved_; }
  [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
  /// For how long deliveries were held, by app.
  [[nodiscard]] const std::map<std::string, std::uint64_t>& held_ms() const { return held_ms_; }
  /// Of all groups but the shards of apps with several.
  [[nodiscard]] const job_report& outcomes() const { return outcomes_; }
  [[nodiscard]] const job_report& outcomes_of_kinds() const { return of_kinds_; }
  [[nodiscard]] std::vector<std::string> warnings() const;
  /// The groups, apps and kinds that may be missing writes. Empty if the backup is complete.
  [[nodiscard]] std::vector<std::string> doubts() const;

 private:
  struct noted {
    std::string warning;
    bool is_doubt = true;
  };

  std::string take_fields(job_message kind, const nlohmann::json& fields);
  std::string restart();
  std::string begin(const nlohmann::json& fields);
  std::string begin_app(const nlohmann::json& fields);
  std::string begin_group(const nlohmann::json& fields);
  std::string copy_earlier();
  std::string add_part(std::string_view bytes);
  std::string end_group(std::string_view last_bytes);
  std::string write(std::string_view bytes);

  backup_output& output_;
  backup_order order_;  ///< its `saved` counts the groups before the checkpoint
  const std::uint64_t made_ms_;
  std::optional<codec::backup_reader> earlier_;
  codec::backup_writer writer_;
  std::uint64_t bytes_ = 0;
  // At the checkpoint: after the last complete group or app.
  codec::backup_writer kept_writer_;
  std::uint64_t kept_bytes_ = 0;
  // Of the group or app in progress.
  std::optional<codec::backup_part> part_;
  std::uint32_t shards_left_ = 0;
  job_outcome outcome_ = job_outcome::done;
  std::string message_;

  std::vector<saved_group> saved_;
  std::map<std::string, std::uint64_t> held_ms_;
  std::map<std::string, noted> notes_;  ///< by group, app or kind
  job_report outcomes_;
  job_report of_kinds_;
  bool is_finished_ = false;
};

}  // namespace troupe::groups
