# Debian has had it in 1.52 since CVE-2023-44487 was mended there, others from 1.57 on.
include(CheckCXXSymbolExists)
set(CMAKE_REQUIRED_LIBRARIES PkgConfig::NGHTTP2)
check_cxx_symbol_exists(nghttp2_option_set_stream_reset_rate_limit nghttp2/nghttp2.h
                        TROUPE_NGHTTP2_LIMITS_RESETS)
unset(CMAKE_REQUIRED_LIBRARIES)
if(NOT TROUPE_NGHTTP2_LIMITS_RESETS)
  message(FATAL_ERROR "This libnghttp2 lets clients keep a node busy with calls that they cancel; "
                      "install 1.57 or later, or Debian's 1.52.0-1+deb12u3")
endif()

troupe_unit(grpc * */*)
troupe_folder(grpc DEPENDS troupe::nacos nlohmann_json::nlohmann_json
              PRIVATE_DEPENDS Boost::headers Threads::Threads PkgConfig::NGHTTP2)
troupe_use_precompiled(json troupe_grpc)
