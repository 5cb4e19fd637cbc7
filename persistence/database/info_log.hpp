// info_log: RocksDB's diagnostic file, DIR/LOG. Independent of what the database stores.
//
// RocksDB's own logger keeps using its file writer after a failed write, which fails an assertion
// in builds that have them, such as Debian's. A full disk always gets there, because RocksDB logs
// the error. This logger drops the lines that it cannot write.
#pragma once

#include <memory>
#include <string>

namespace rocksdb {
class Logger;
}

namespace troupe::persistence {

/// Appends warnings and errors to `directory`/LOG, which becomes LOG.old at 1 MiB. Thread-safe.
std::shared_ptr<rocksdb::Logger> make_info_log(const std::string& directory);

}  // namespace troupe::persistence
