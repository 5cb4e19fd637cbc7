troupe_unit(processors * */*)
troupe_unit(key_value kv/*)
troupe_folder(processors DEPENDS troupe::backup PRIVATE_DEPENDS
              $<BUILD_INTERFACE:nlohmann_json::nlohmann_json> OpenSSL::Crypto)
