# What troupe::server_core needs beyond the library: for this build, and installed for its users.
find_package(nlohmann_json 3.11 REQUIRED)
find_package(CLI11 2.1 REQUIRED)
pkg_check_modules(LIBJWT REQUIRED IMPORTED_TARGET GLOBAL libjwt)
pkg_check_modules(PROMETHEUS REQUIRED IMPORTED_TARGET GLOBAL prometheus-cpp-core)
pkg_check_modules(LIBCRYPT REQUIRED IMPORTED_TARGET GLOBAL libcrypt)
