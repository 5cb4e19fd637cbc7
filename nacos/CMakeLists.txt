# state/, naming/ and grpc/ are libraries of their own.
file(GLOB_RECURSE other_sources CONFIGURE_DEPENDS state/*.cpp naming/*.cpp grpc/*.cpp module/*.cpp)
troupe_unit(services operations/* http/naming/*)
troupe_unit(configurations config/* http/config/* http/namespace_table http/nacos_access)
troupe_unit(operating COLD http/administration/* http/connection_balance http/raft_operations
            http/*_routes http/nacos_extension http/nacos_metrics
            http/naming/naming_catalog_routes transfer/* http/config/batch_publisher
            http/config/config_clone http/config/config_export http/config/config_import
            http/config/config_replay)
troupe_merge_units(services configurations)
troupe_folder(nacos DEPENDS troupe::http troupe::naming
              PRIVATE_DEPENDS Boost::headers Threads::Threads PkgConfig::PROMETHEUS ZLIB::ZLIB
                              PkgConfig::LIBYAML PkgConfig::LIBZIP
              WITHOUT ${other_sources})
troupe_use_precompiled(json troupe_nacos)
