// rocks_pointer: the output argument of rocksdb::DB::Open(), which is a DB** in RocksDB 7 and a
// std::unique_ptr<DB>* in RocksDB 11. Independent of what the database stores.
#pragma once

#include <rocksdb/db.h>

#include <memory>
#include <type_traits>
#include <utility>

namespace troupe::persistence {

template <class Pointer>
concept receives_database = requires(Pointer* opened) { rocksdb::DB::Open({}, "", opened); };

using rocks_pointer = std::conditional_t<receives_database<std::unique_ptr<rocksdb::DB>>,
                                         std::unique_ptr<rocksdb::DB>, rocksdb::DB*>;

/// Takes ownership of the database, and leaves `opened` null.
inline std::unique_ptr<rocksdb::DB> take_database(rocks_pointer& opened) {
  return std::unique_ptr<rocksdb::DB>(std::exchange(opened, nullptr));
}

}  // namespace troupe::persistence
