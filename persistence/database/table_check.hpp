// table_check: reads every table of a newly opened database once, on its own thread, so that
// corruption is found before a request hits it. Sleeps as long as it reads. Independent of the
// tables' contents.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "persistence/database/damage_watch.hpp"

namespace rocksdb {
class DB;
}

namespace troupe::persistence {

class table_check {
 public:
  table_check(std::shared_ptr<rocksdb::DB> db, std::shared_ptr<damage_watch> damage);
  /// Waits for the table that is being read.
  ~table_check();
  table_check(const table_check&) = delete;
  table_check& operator=(const table_check&) = delete;

 private:
  void run(const std::vector<std::string>& paths);

  std::shared_ptr<rocksdb::DB> db_;
  std::shared_ptr<damage_watch> damage_;
  std::mutex mutex_;  ///< guards the fields below
  std::condition_variable wake_;
  bool is_ending_ = false;

  std::thread thread_;
};

}  // namespace troupe::persistence
