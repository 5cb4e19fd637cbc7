// The shop as a server. Run it with --help for the settings.
#include <troupe/server.hpp>

#include "shop.hpp"

int main(int argc, char** argv) {
  return troupe::server{troupe::without_nacos}.add(shop()).run(argc, argv);
}
