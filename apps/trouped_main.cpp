// trouped: the server with the processors that come with Troupe.
#include "apps/server.hpp"
#include "processors/string_list.hpp"

int main(int argc, char** argv) {
  return troupe::server().add(std::make_shared<troupe::processors::string_list>()).run(argc, argv);
}
