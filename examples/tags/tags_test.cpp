// Tests tags without a cluster, and then on a node.
#include "tags.hpp"

#include <cstdlib>
#include <exception>
#include <filesystem>
#include <iostream>
#include <troupe/node.hpp>
#include <troupe/testing.hpp>

namespace {

int failures = 0;

void expect(const char* claim, bool holds) {
  std::cout << (holds ? "ok      " : "failed  ") << claim << "\n";
  failures += holds ? 0 : 1;
}

void test_in_memory() {
  tags first;
  troupe::test_replica replica(first);
  for (const char* command : {"+red", "+rose", "+blue", "+blue", "-r"}) replica.apply(command);
  expect("a prefix removes its names", replica.query("").data == "blue\n");

  tags second;
  replica.restart(second);
  expect("the count survives a restart", first.count == 1 && second.count == 1);

  expect("an unknown command is rejected", !replica.apply("blue").success);
  expect("each name is a key", replica.keys().size() == 1 && replica.keys().contains("blue"));
}

bool run_on_node(const std::string& directory, const std::shared_ptr<tags>& processor) {
  troupe::node_options options;
  options.id = troupe::raft::node_id(1);
  options.members[options.id] = "127.0.0.1:0";
  options.data_directory = directory;
  auto opened = troupe::node::open(options);
  if (!opened) return false;  // opened.error() has the setting and a message
  troupe::node& node = **opened;
  if (node.add(processor).code != troupe::error_code::ok) return false;
  node.finish_adding();

  const troupe::group group = node.group("tags");
  const troupe::result added = group.propose("+green").get();
  if (!added) std::cerr << name_of(added.error().code) << ": " << added.error().message << "\n";
  const troupe::result names = group.query("gr").get();
  if (names) std::cout << names->data.view();

  return added && names && names->data.view() == "green\n" && processor->is_leader;
}

}  // namespace

int main() try {
  test_in_memory();

  std::string directory = "/tmp/troupe-tags-XXXXXX";
  if (mkdtemp(directory.data()) == nullptr) return 1;
  const auto processor = std::make_shared<tags>();
  expect("a node applies commands and serves queries", run_on_node(directory, processor));
  expect("a node calls committed()", processor->count == 1);
  std::filesystem::remove_all(directory);
  return failures;
} catch (const std::exception& e) {
  std::cerr << e.what() << "\n";
  return 1;
}
