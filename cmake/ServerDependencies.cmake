# Dependencies of troupe::server_core beyond the library. Used by this build and installed.
find_package(nlohmann_json 3.11 REQUIRED)
find_package(CLI11 2.1 REQUIRED)
pkg_check_modules(LIBJWT REQUIRED IMPORTED_TARGET GLOBAL libjwt)
pkg_check_modules(PROMETHEUS REQUIRED IMPORTED_TARGET GLOBAL prometheus-cpp-core)
pkg_check_modules(LIBCRYPT REQUIRED IMPORTED_TARGET GLOBAL libcrypt)
