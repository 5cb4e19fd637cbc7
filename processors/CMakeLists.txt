troupe_unit(processors * */*)
troupe_folder(processors DEPENDS troupe::durable PRIVATE_DEPENDS
              $<BUILD_INTERFACE:nlohmann_json::nlohmann_json> OpenSSL::Crypto)
