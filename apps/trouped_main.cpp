// trouped: the server with the processors that come with Troupe.
#include "processors/string_list.hpp"
#include "server/server.hpp"

int main(int argc, char** argv) {
  return troupe::server().add(std::make_shared<troupe::processors::string_list>()).run(argc, argv);
}
