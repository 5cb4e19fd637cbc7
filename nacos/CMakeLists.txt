# state/, naming/ and grpc/ are libraries of their own.
file(GLOB_RECURSE other_sources CONFIGURE_DEPENDS state/*.cpp naming/*.cpp grpc/*.cpp module/*.cpp)
troupe_unit(services operations/* http/naming/* http/server_status)
troupe_unit(configurations config/* http/config/* http/namespace_table)
troupe_unit(operating COLD http/administration/* http/connection_balance http/raft_operations
            http/*_routes http/naming/naming_catalog_routes transfer/*)
troupe_folder(nacos DEPENDS troupe::http troupe::naming
              PRIVATE_DEPENDS Boost::headers Threads::Threads ZLIB::ZLIB PkgConfig::LIBYAML
                              PkgConfig::LIBZIP
              WITHOUT ${other_sources})
troupe_use_precompiled(json troupe_nacos)
target_compile_definitions(troupe_nacos PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
target_link_libraries(troupe_http PRIVATE troupe::nacos)
