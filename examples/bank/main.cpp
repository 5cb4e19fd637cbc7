// The bank as a server. Run it with --help for the settings.
#include <troupe/server.hpp>

#include "bank.hpp"

int main(int argc, char** argv) {
  return troupe::server{troupe::without_nacos}.add(bank::app()).run(argc, argv);
}
