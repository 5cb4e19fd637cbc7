// The lock service as a server. Run it with --help for the settings.
#include <troupe/server.hpp>

#include "lock.hpp"

int main(int argc, char** argv) {
  return troupe::server{troupe::without_nacos}.add(locks::app()).run(argc, argv);
}
