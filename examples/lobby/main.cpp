// The lobby as a server. Run it with --help for the settings.
#include <troupe/server.hpp>

#include "lobby.hpp"

int main(int argc, char** argv) {
  return troupe::server{troupe::without_nacos}.add(lobby()).run(argc, argv);
}
