troupe_unit(naming * copies/* push/*)
troupe_unit(probes COLD probes/*)
troupe_folder(naming DEPENDS troupe::nacos_state
              PRIVATE_DEPENDS Boost::headers Threads::Threads nlohmann_json::nlohmann_json
                              ZLIB::ZLIB PkgConfig::MARIADB)
troupe_use_precompiled(actors troupe_naming)
