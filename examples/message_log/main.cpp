// The message log as a server. Run it with --help for the settings.
#include <troupe/server.hpp>

#include "message_log.hpp"

int main(int argc, char** argv) {
  return troupe::server{troupe::without_nacos}.add(message_log::app()).run(argc, argv);
}
