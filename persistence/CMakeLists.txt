troupe_unit(persistence * */*)
troupe_folder(persistence DEPENDS troupe::codec PRIVATE_DEPENDS RocksDB::rocksdb-shared)
