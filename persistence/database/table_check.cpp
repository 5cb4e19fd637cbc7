// table_check: see the header.
#include "persistence/database/table_check.hpp"

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_reader.h>
#include <sys/resource.h>

#include <chrono>
#include <utility>

#include "persistence/rocks_status.hpp"

namespace troupe::persistence {
namespace {

std::vector<std::string> paths_of_tables(rocksdb::DB& db) {
  std::vector<rocksdb::LiveFileMetaData> live;
  db.GetLiveFilesMetaData(&live);
  std::vector<std::string> paths;
  paths.reserve(live.size());
  for (const auto& file : live) paths.push_back(file.db_path + file.name);
  return paths;
}

rocksdb::Status read_table(rocksdb::DB& db, const std::string& path) {
  rocksdb::SstFileReader table(db.GetOptions());
  const auto opened = table.Open(path);
  return opened.ok() ? table.VerifyChecksum() : opened;
}

}  // namespace

table_check::table_check(std::shared_ptr<rocksdb::DB> db, std::shared_ptr<damage_watch> damage)
    : db_(std::move(db)),
      damage_(std::move(damage)),
      thread_([this, paths = paths_of_tables(*db_)] { run(paths); }) {}

table_check::~table_check() {
  {
    const std::lock_guard guard(mutex_);
    is_ending_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void table_check::run(const std::vector<std::string>& paths) {
  constexpr int least_important = 19;
  static_cast<void>(setpriority(PRIO_PROCESS, 0, least_important));
  for (const auto& path : paths) {
    const auto began = std::chrono::steady_clock::now();
    const auto outcome = read_table(*db_, path);
    // Compactions delete tables concurrently. A table that is missing from the start is detected
    // when the database is opened.
    if (!outcome.IsPathNotFound()) damage_->note(to_status(outcome, "read", path));
    std::unique_lock lock(mutex_);
    const auto took = std::chrono::steady_clock::now() - began;
    if (wake_.wait_for(lock, took, [this] { return is_ending_; })) return;
  }
}

}  // namespace troupe::persistence
