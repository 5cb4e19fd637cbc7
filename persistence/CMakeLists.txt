troupe_unit(persistence * */*)
troupe_unit(state_store state_store)  # the cluster simulation links another in its place
troupe_folder(persistence DEPENDS troupe::codec PRIVATE_DEPENDS ${troupe_rocksdb} fmt::fmt)
