// descriptor_wait: makes RocksDB wait for a file descriptor where it could not recover from the
// lack of one. Independent of what the database stores.
//
// RocksDB accepts no more writes once it has failed to create a table, a write-ahead log or a
// manifest, or to open the table that it has just written. A failed open changes nothing on disk,
// so unlike a sync it is safe to repeat. All other opens fail at once, because their callers can
// retry, and a reader may be on the thread that would close a socket.
#pragma once

#include <functional>
#include <memory>
#include <string>

namespace rocksdb {
class Env;
}

namespace troupe::persistence {

/// For the database in `directory`. `may_wait` is called before each pause, on any thread.
std::unique_ptr<rocksdb::Env> with_descriptor_wait(rocksdb::Env& base, std::string directory,
                                                   std::function<bool()> may_wait);

}  // namespace troupe::persistence
