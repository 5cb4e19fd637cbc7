#include "persistence/database/snapshot_tables.hpp"

#include <rocksdb/options.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/sst_file_writer.h>

#include <filesystem>
#include <utility>

#include "persistence/database/rocks_database.hpp"
#include "persistence/database/state_keys.hpp"
#include "persistence/database/state_records.hpp"
#include "persistence/durable_file.hpp"
#include "persistence/private_directory.hpp"
#include "persistence/rocks_status.hpp"

namespace troupe::persistence {
namespace {

using raft::unexpected;

constexpr std::uint64_t made_table_bytes = 64U << 20U;

/// The same options as the store's own tables.
rocksdb::Options options_of_tables() {
  rocksdb::Options options;
  set_common_options(options);
  return options;
}

}  // namespace

// ---- writing -----------------------------------------------------------------------------------

table_writer::table_writer(const rocksdb::Options& options, std::string directory,
                           std::uint64_t table_bytes, table_origin origin)
    : options_(std::make_unique<rocksdb::Options>(options)),
      directory_(std::move(directory)),
      table_bytes_(table_bytes),
      origin_(origin) {}

table_writer::~table_writer() = default;

status table_writer::put(const std::string& key, std::string_view value) {
  if (!open_) {
    if (auto begun = begin(); !begun.ok()) return begun;
  }
  auto done =
      to_status(open_->Put(key, rocksdb::Slice(value.data(), value.size())), "write", path_);
  if (done.ok() && open_->FileSize() >= table_bytes_) return end();
  return done;
}

status table_writer::end() {
  if (!open_) return {};
  auto done = to_status(open_->Finish(), "write", path_);
  files_.back().bytes = open_->FileSize();
  open_.reset();
  if (!done.ok() || origin_ == table_origin::this_node) return done;
  // Older receivers would install a damaged table. Not `corrupt`, because the state is intact.
  rocksdb::SstFileReader written(*options_);
  auto read_back = written.Open(path_);
  if (read_back.ok()) read_back = written.VerifyChecksum();
  done = to_status(read_back, "read back", path_);
  if (done.code() == status_code::corrupt) return {status_code::io_error, done.message()};
  if (!done.ok()) return done;
  const auto sum = checksum_of_file(path_);
  if (!sum) return sum.error();
  files_.back().checksum = *sum;
  std::error_code failed;
  files_.back().bytes = std::filesystem::file_size(path_, failed);
  return failed ? status(status_code::io_error, "read " + path_ + ": " + failed.message())
                : status();
}

status table_writer::begin() {
  auto& file = files_.emplace_back();
  file.name = std::to_string(files_.size()) + ".sst";
  path_ = directory_ + "/" + file.name;
  open_ = std::make_unique<rocksdb::SstFileWriter>(rocksdb::EnvOptions(), *options_);
  return to_status(open_->Open(path_), "create", path_);
}

snapshot_maker::snapshot_maker(std::string directory, raft::group_id group,
                               raft::snapshot_point point, table_origin origin)
    : directory_(std::move(directory)),
      manifest_{group, std::move(point), {}},
      tables_(options_of_tables(), directory_, made_table_bytes, origin) {}

raft::expected<std::unique_ptr<snapshot_maker>, status> snapshot_maker::begin(
    const std::string& directory, raft::group_id group, raft::snapshot_point point,
    table_origin origin) {
  std::error_code failed;
  std::filesystem::remove_all(directory, failed);
  failed = create_private_directories(directory);
  if (failed) {
    return unexpected(
        status(status_code::io_error, "create " + directory + ": " + failed.message()));
  }
  std::unique_ptr<snapshot_maker> made(
      new snapshot_maker(directory, group, std::move(point), origin));
  // The configuration sorts before everything else.
  const auto key = state_key({group, made->manifest_.point.index}, state_space::configuration);
  const auto& at = made->manifest_.point;
  auto begun = made->tables_.put(key, encode_applied_configuration(key, {at.index, at.peers}));
  if (!begun.ok()) return unexpected(std::move(begun));
  return made;
}

status snapshot_maker::put(const codec::backup_record& r) {
  const auto space = static_cast<state_space>(r.space);
  if (space != state_space::data && space != state_space::own) {
    return {status_code::corrupt, "the records of group " + to_string(manifest_.group) +
                                      " include one outside the processor and host key spaces"};
  }
  if (space > state_space::applied) {
    if (auto done = put_point(); !done.ok()) return done;
  }
  return tables_.put(state_key({manifest_.group, manifest_.point.index}, space).append(r.key),
                     r.value);
}

/// Sorts between the processor's records and the host's.
status snapshot_maker::put_point() {
  if (std::exchange(has_point_, true)) return {};
  const auto& at = manifest_.point;
  const auto key = state_key({manifest_.group, at.index}, state_space::applied);
  return tables_.put(key, encode_applied_point(key, {at.index, at.term}));
}

status snapshot_maker::finish() {
  auto done = put_point();
  if (done.ok()) done = tables_.end();
  manifest_.files = tables_.take_files();
  if (done.ok()) done = write_transient_file(manifest_path(directory_), encode_manifest(manifest_));
  return done;
}

// ---- reading -----------------------------------------------------------------------------------

class snapshot_records::open_table {
 public:
  explicit open_table(std::string path) : path_(std::move(path)), file_(options_of_tables()) {}

  status begin() {
    auto done = to_status(file_.Open(path_), "read", path_);
    if (!done.ok()) return done;
    rocksdb::ReadOptions reads;
    reads.fill_cache = false;
    at_.reset(file_.NewIterator(reads));
    at_->SeekToFirst();
    return {};
  }
  [[nodiscard]] bool is_at_record() const { return at_->Valid(); }
  [[nodiscard]] codec::backup_record record() const {
    const auto key = at_->key().ToStringView();
    return {key[state_prefix_bytes - 1], key.substr(state_prefix_bytes),
            at_->value().ToStringView()};
  }
  void advance() { at_->Next(); }
  [[nodiscard]] status failure() const { return to_status(at_->status(), "read", path_); }

 private:
  std::string path_;
  rocksdb::SstFileReader file_;
  std::unique_ptr<rocksdb::Iterator> at_;
};

snapshot_records::snapshot_records(std::string directory, snapshot_manifest manifest)
    : directory_(std::move(directory)), manifest_(std::move(manifest)) {}
snapshot_records::~snapshot_records() = default;

raft::expected<std::unique_ptr<snapshot_records>, status> snapshot_records::open(
    const std::string& directory) {
  const auto reader = snapshot_reader::open(directory);
  if (!reader) return unexpected(reader.error());
  return std::unique_ptr<snapshot_records>(new snapshot_records(directory, reader->manifest()));
}

raft::expected<std::optional<codec::backup_record>, status> snapshot_records::next() {
  const auto is_told = [](char space) {
    return space == static_cast<char>(state_space::data) ||
           space == static_cast<char>(state_space::own);
  };
  for (;;) {
    if (table_) {
      table_->advance();
    } else if (file_ == manifest_.files.size()) {
      return std::optional<codec::backup_record>{};
    } else {
      table_ = std::make_unique<open_table>(directory_ + "/" + manifest_.files[file_++].name);
      if (auto begun = table_->begin(); !begun.ok()) return unexpected(std::move(begun));
    }
    if (!table_->is_at_record()) {
      if (auto failed = table_->failure(); !failed.ok()) return unexpected(std::move(failed));
      table_.reset();
    } else if (const auto r = table_->record(); is_told(r.space)) {
      return std::optional(r);
    }
  }
}

}  // namespace troupe::persistence
