// The default server of a build without Nacos. Otherwise nacos/module/nacos_module.cpp defines it.
#include "troupe/server.hpp"

namespace troupe {

server::server() : server(without_nacos) {}

}  // namespace troupe
